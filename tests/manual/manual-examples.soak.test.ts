// Follows the manual's pages on real clusters. tests/manual/manual.test.ts has the README and the examples that need no cluster.
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { BLOCKS, commandsOf, isScript, isUnitScript } from "../support/manual/manual-blocks.ts";
import { ManualProject, withTestPorts } from "../support/manual/manual-project.ts";

vi.setConfig({ testTimeout: 600_000 });

/** Pages that continue each other. */
const OF_THE_LEDGER = ["docs/quick-start.md", "docs/reading.md", "docs/clients.md", "docs/browsers.md"];
/** Pages that start their own clusters. */
const INDEPENDENT = ["docs/services.md", "docs/development.md", "docs/versions.md", "docs/security.md"];

test.each(INDEPENDENT)("%s prints what it shows", (page) => new ManualProject().follow(page));

test("the ledger's pages print what they show, and a payment changes two tabs with one key", async () => {
  const project = new ManualProject();
  for (const page of OF_THE_LEDGER) await project.follow(page);

  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const context = await browser.newContext();
  const tabs = [await context.newPage(), await context.newPage()];
  for (const tab of tabs) {
    await tab.goto(withTestPorts("http://localhost:4173"));
    await tab.setInputFiles("input", join(project.folder, "alice.key"));
  }
  const balances = () => Promise.all(tabs.map((tab) => tab.textContent("output")));
  await expect.poll(balances, { timeout: 60_000 }).toEqual(["100", "100"]);
  const payment = BLOCKS.find(({ page, language }) => page === "docs/browsers.md" && language === "sh");
  await project.run(payment?.source ?? "");
  await expect.poll(balances, { timeout: 60_000 }).toEqual(["95", "95"]);
});

test("all other pages print what they show with the key-value store", async () => {
  const runnable = BLOCKS.filter((block) =>
    isScript(block) ? !isUnitScript(block) : commandsOf(block).length > 0,
  );
  const pages = new Set(runnable.map(({ page }) => page));
  for (const page of ["README.md", ...OF_THE_LEDGER, ...INDEPENDENT]) pages.delete(page);
  // tests/browsers/created-project.soak.test.ts follows this page, which needs a project and an identity provider.
  pages.delete("docs/sign-in.md");
  // tests/manual/data-page.soak.test.ts follows this one.
  pages.delete("docs/data.md");
  expect(pages).toContain("docs/key-value.md");
  const project = new ManualProject();
  await project.type("destiny up --dir cluster --http 8000");
  for (const page of pages) await project.follow(page);
});
