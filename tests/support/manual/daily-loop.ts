import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { openBrowser } from "../browsers/browser.ts";
import { Program, run } from "../shell.ts";
import { until } from "../until.ts";

const HANG_MILLIS = 300_000;
const BUG = "debts.get(name)!.cents";
const SERVICE = `import { collection, command, defineService } from "destiny";
import { z } from "zod";

export default defineService({
  name: "debts",
  collections: { debts: collection<{ cents: number }>() },
  commands: {
    open: command(z.string(), ({ debts }, name) => void debts.set(name, { cents: 7 })),
    charge: command(z.string(), ({ debts }, name) => {
      const before: number = ${BUG};
      debts.set(name, { cents: before + 250 });
    }),
  },
  queries: {},
});
`;

/**
 * Does what an author does in a folder where the package is installed: calls a service with a bug, mends the
 * line that the terminal names, and looks at the page.
 */
export async function mendBugWhileWatched(installed: string): Promise<void> {
  const folder = mkdtempSync(join(installed, "debts-"));
  const destiny = [process.execPath, join(installed, "node_modules/.bin/destiny")];
  const call = (...args: string[]) => run(folder, ...destiny, "call", ...args, "--dir", "cluster");
  writeFileSync(join(folder, "debts.ts"), SERVICE);
  const flags = [
    "--watch",
    "--replicas",
    "3",
    "--protocol",
    "destiny",
    "--dir",
    "cluster",
    "--program",
    "debts.ts",
  ];
  const up = new Program(folder, [...destiny, "up", ...flags]);
  onTestFinished(() => void up.child.kill("SIGKILL"));
  const printed = async (pattern: RegExp): Promise<string> => {
    await until(`${pattern}`, () => pattern.test(up.output) || up.child.exitCode !== null, HANG_MILLIS);
    expect(up.output).toMatch(pattern);
    return pattern.exec(up.output)?.[0] ?? "";
  };

  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(HANG_MILLIS);
  await page.goto(await printed(/http:\S+#key=\S+(?=\n)/));
  await call("open", '"ada"');
  await expect(call("charge", '"bob"')).rejects.toThrow("TypeError");

  await printed(/reading 'cents'/);
  const line = Number(await printed(/(?<=debts\.ts:)\d+(?=:)/));
  const lines = SERVICE.split("\n");
  expect(lines[line - 1]).toContain(BUG);
  lines[line - 1] = "const before = debts.get(name)?.cents ?? 0;";
  const mended = lines.join("\n").replace("queries: {}", "queries: { debtors: ({ debts }) => debts.size }");
  writeFileSync(join(folder, "debts.ts"), mended);
  await printed(/the edit is in force/);

  await call("charge", '"bob"');
  await page.locator('#data tr[data-key="bob"]', { hasText: "250" }).waitFor();
  await page.locator('#data tr[data-key="ada"]', { hasText: "7" }).waitFor();
  await page.getByText("debtors").first().waitFor({ state: "attached" });
  await browser.close();
  up.child.kill("SIGINT");
  await up.end();
}
