import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { packOwnCopy } from "@destiny/cli/create/pack-own-copy";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

// Follows docs/experiments/own-protocol.md with the package that this checkout packs. The commands and the edit are read from the page.

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const HANG_MILLIS = 1_200_000;
const SECTIONS = readFileSync(join(ROOT, "docs/experiments/own-protocol.md"), "utf8").split("\n## ").slice(1);

const folder = mkdtempSync(join(tmpdir(), "destiny-own-protocol-"));
const followed: string[] = [];

/** The lines of a section's blocks in one language. Commands are in the blocks without a language. */
function linesOf(title: string, language = ""): string[] {
  const section = SECTIONS.find((each) => each.startsWith(`${title}\n`)) ?? "";
  if (!followed.includes(title)) followed.push(title);
  return [...section.matchAll(/^```(\w*)\n(.*?)\n```$/gms)]
    .filter(([, name]) => name === language)
    .flatMap(([, , text = ""]) => text.split("\n"));
}

function type(line: string): Promise<string> {
  return run(folder, ...line.split(" "));
}

async function typeAll(lines: readonly string[]): Promise<string[]> {
  const printed: string[] = [];
  for (const line of lines) printed.push(await type(line));
  return printed;
}

/** Starts a `destiny` that runs until Ctrl-C, uses it, and stops it. Without npx in between, the signal reaches the command. */
async function whileRunning(line: string, use: (printed: string) => Promise<void>): Promise<void> {
  const program = new Program(folder, line.replace("npx ", "node_modules/.bin/").split(" "));
  const isReady = (): boolean => {
    if (program.child.exitCode !== null) throw new Error(program.output);
    return program.output.includes("Ctrl-C stops");
  };
  try {
    await until(line, isReady, HANG_MILLIS);
    await use(program.output);
  } finally {
    if (program.child.kill("SIGINT")) await program.end();
  }
}

beforeAll(async () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  // `npm pack` would build the checkout again, while other tests run its files.
  await packOwnCopy(join(folder, `destiny-${version}.tgz`), AbortSignal.timeout(HANG_MILLIS));
  await typeAll(linesOf("Install"));
}, HANG_MILLIS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe("the tutorial", { timeout: HANG_MILLIS }, () => {
  test("the protocol is under 400 lines, and imports only destiny/lab", () => {
    const source = readFileSync(join(folder, "two-step.ts"), "utf8");
    expect(source.split("\n").length).toBeLessThan(400);
    expect(source.match(/from "[^"]+";/g)).toEqual(['from "destiny/lab";']);
  });

  test("the simulator runs the protocol alone and under DQBFT", async () => {
    const [alone, composed] = await typeAll(linesOf("Simulate"));
    expect(alone).toMatch(/^protocol +two-step, 6 replicas, f = 1$/m);
    expect(alone).toMatch(/^limited by .*primary/m);
    expect(composed).toMatch(/^protocol +dqbft-two-step, 6 replicas, f = 1$/m);
    for (const printed of [alone, composed]) expect(printed).toMatch(/^executed +[1-9]/m);
  });

  test("the protocol passes the suites and the checker", async () => {
    const [suites, ...checks] = await typeAll(linesOf("Test"));
    expect(Number(/ pass (\d+)/.exec(suites ?? "")?.[1])).toBeGreaterThan(40);
    expect(checks).toHaveLength(2);
    for (const printed of checks) expect(printed).toMatch(/^view changes +[1-9].*^violations +0$/ms);
  });

  test("an experiment shows the protocol beside a built-in one", async () => {
    const [printed = ""] = await typeAll(linesOf("Compare"));
    const tables = /tables and drawings: (.+)/.exec(printed)?.[1] ?? "no tables";
    expect(readFileSync(join(folder, tables), "utf8")).toContain("two-step");
  });

  test("six real replicas store a value", async () => {
    const [up = "", ...calls] = linesOf("Run real replicas");
    await whileRunning(up, async (printed) => {
      expect(printed).toContain("dqbft-two-step: 6 replicas of which 1 may fail");
      expect((await typeAll(calls)).at(-1)?.trim()).toBe("hello");
    });
  });

  test("the checker finds the planted bug", async () => {
    const [before = "", after = ""] = linesOf("Plant a bug", "diff").map((line) => line.slice(1));
    const parts = readFileSync(join(folder, "two-step.ts"), "utf8").split(`\n${before}\n`);
    expect(parts).toHaveLength(2);
    writeFileSync(join(folder, "two-step.ts"), parts.join(`\n${after}\n`));
    const [finding = "no finding"] = linesOf("Plant a bug", "text");
    await expect(typeAll(linesOf("Plant a bug"))).rejects.toThrow(finding);
  });

  test("the viewer opens at the violation", async () => {
    const [replay = "", view = ""] = linesOf("Look at the bug");
    await expect(type(replay)).rejects.toThrow("seed 3 violates no crash");
    await whileRunning(view, async (printed) => {
      const browser = await openBrowser();
      try {
        const page = await browser.newPage();
        await page.goto(/^http:\S+/m.exec(printed)?.[0] ?? "no address");
        await page.getByText("a new view must keep the decided value").first().waitFor({ timeout: 120_000 });
      } finally {
        await browser.close();
      }
    });
  });

  test("no section of the page is left out", () => {
    expect(followed).toEqual(SECTIONS.map((section) => section.slice(0, section.indexOf("\n"))));
  });
});
