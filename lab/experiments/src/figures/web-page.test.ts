import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseHTML } from "linkedom";
import { expect, onTestFinished, test } from "vitest";
import { findingsFrom } from "../claims/from-folder.ts";
import { writeWebPage } from "./web-page.ts";

const EXPERIMENTS = fileURLToPath(new URL("../../../records/", import.meta.url));

test("one page shows the figures that there are, and each claim with its verdict", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-figures-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const figure of ["fig2", "fig3", "fig10"])
    cpSync(join(EXPERIMENTS, figure), join(folder, figure), { recursive: true });
  const { document } = parseHTML(readFileSync(writeWebPage(folder, findingsFrom(folder, [])), "utf8"));
  const drawings = [...document.querySelectorAll("object")].map((each) => each.getAttribute("data"));
  expect(drawings).toEqual(["fig3/printed.svg", "fig3/counted.svg", "fig10/timeline.svg"]);
  const pbft = [...document.querySelectorAll("#fig2 + figure td")]
    .slice(0, 4)
    .map((cell) => cell.textContent);
  expect(pbft).toEqual(["PBFT", expect.stringMatching(/^48\d\d$/), "4851", "N + 2N²"]);
  expect(document.querySelector("h1 + p")?.textContent).toMatch(
    /simulated: \d+ runs of commits? [0-9a-f]{12}/,
  );
  expect(document.querySelector("h2")?.id).toBe("results");
  expect(document.querySelectorAll("tr.pass, tr.fail, tr.not-yet")).toHaveLength(46);
});

test("a page without a measured main claim says so, and begins with the figures", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-figures-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(EXPERIMENTS, "fig2"), join(folder, "fig2"), { recursive: true });
  const { document } = parseHTML(readFileSync(writeWebPage(folder, findingsFrom(folder, [])), "utf8"));
  expect(document.querySelector("h1 + p + p")?.textContent).toContain("decide none of the main claims");
  expect(document.querySelector("h2")?.textContent).toBe("Figures");
});
