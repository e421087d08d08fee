import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseHTML } from "linkedom";
import { expect, onTestFinished, test } from "vitest";
import { writeWebPage } from "./web-page.ts";

const EXPERIMENTS = fileURLToPath(new URL("../../../../experiments/", import.meta.url));

test("one page shows the figures that there are, and each claim with its verdict", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-figures-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const figure of ["fig2", "fig3", "fig10"])
    cpSync(join(EXPERIMENTS, figure), join(folder, figure), { recursive: true });
  const { document } = parseHTML(readFileSync(writeWebPage(folder), "utf8"));
  const drawings = [...document.querySelectorAll("object")].map((each) => each.getAttribute("data"));
  expect(drawings).toEqual(["fig3/printed.svg", "fig3/counted.svg", "fig10/timeline.svg"]);
  expect(document.querySelector("#fig2 + table td + td")?.textContent).toBe("N + 2N²");
  expect(document.querySelectorAll("tr.pass, tr.fail, tr.not-yet")).toHaveLength(46);
});
