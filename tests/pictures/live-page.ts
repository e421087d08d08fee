// Makes docs/images/live-page.png: the page of a cluster under load, some seconds after the replica that ordered was killed.
import { mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { openBrowser } from "../support/browsers/browser.ts";
import { newClusterFolder } from "../support/clusters/cluster-folder.ts";
import { Command } from "../support/command.ts";
import { pause, until } from "../support/until.ts";

const OUT = fileURLToPath(new URL("../../docs/images/live-page.png", import.meta.url));
const VIEW = { width: 1200, height: 784 };
/** How long it is watched before and after. */
const BEFORE_MILLIS = 16_000;
const AFTER_MILLIS = 10_000;

const folder = newClusterFolder();
const command = new Command(["up", "--dir", folder, "--json"]);
try {
  await until("the cluster is up", () => {
    if (command.child.exitCode !== null) throw new Error(command.stderr);
    return command.stdout.endsWith("}\n");
  });
  const browser = await openBrowser();
  try {
    const page = await browser.newPage({ viewport: VIEW, deviceScaleFactor: 2, colorScheme: "light" });
    await page.goto((JSON.parse(command.stdout) as { readonly page: string }).page);
    await page.getByRole("button", { name: "Send commands" }).click();
    await pause(BEFORE_MILLIS);
    await page.getByRole("button", { name: "Kill replica 0" }).click();
    await pause(AFTER_MILLIS);
    mkdirSync(dirname(OUT), { recursive: true });
    await page.screenshot({ path: OUT });
  } finally {
    await browser.close();
  }
} finally {
  await command.interrupt();
  rmSync(dirname(folder), { recursive: true });
}
