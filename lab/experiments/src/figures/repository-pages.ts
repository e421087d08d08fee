import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "@destiny/core/kernel/invariant";
import { ABLATIONS } from "../claims/ablation.ts";
import { type Findings, findingsFrom } from "../claims/from-folder.ts";
import { ablationsReport, claimsPage } from "../claims/page.ts";
import { resultsPage } from "../claims/results-page.ts";
import { FIGURES, SPECIFICATIONS } from "../experiments/catalogue.ts";
import { readRecords } from "../records/record-store.ts";
import { reportOf, writeReport } from "./figure-report.ts";
import { originOf } from "./origin.ts";
import { writeWebPage } from "./web-page.ts";

/** The README's sentences on the results. */
const SUMMARY = /(?<=<!-- results -->\n\n).*(?=\n\n<!-- \/results -->)/s;

/** The texts of the manual that follow from the records, by their paths in the repository. */
export function manualPages(findings: Findings, readme: string): Record<string, string> {
  const { origin, claims } = findings;
  invariant(SUMMARY.test(readme), "a part of the README between <!-- results --> and <!-- /results -->");
  return {
    "docs/experiments/results.md": resultsPage(findings),
    "docs/experiments/claims.md": claimsPage(claims, origin),
    "README.md": readme.replace(SUMMARY, summaryOf(findings)),
  };
}

function summaryOf({ main }: Findings): string {
  const ratio = (claim: number, view: "paper" | "strongest"): string =>
    main[claim]?.[view].sizes.at(-1)?.value?.toFixed(1) ?? "?";
  return `Compared as in the paper, 301 replicas reproduce its throughput: at the loads that were run, Destiny
has ${ratio(0, "paper")} times the best of RCC, MirBFT and Dispel, and ${ratio(2, "paper")} times that of DQSBFT with equally many
clients. Against RCC over SBFT and at DQSBFT's own peak, these ratios fall to at most ${ratio(0, "strongest")} and to
${ratio(2, "strongest")}, because those two also send no votes from all to all. The 70 % lower latency than DQSBFT's is
not reproduced, unless DQSBFT is overloaded.`;
}

/**
 * Writes everything in the repository that follows from its records anew, and runs no figure.
 * @public
 */
export function renewPages(root: string): Findings {
  const folder = join(root, "lab/records");
  const findings = findingsFrom(folder);
  for (const figure of FIGURES) {
    const specification = SPECIFICATIONS[figure]?.full ?? null;
    const records = readRecords(join(folder, figure));
    if (specification !== null && records.length === 0) continue;
    writeReport(reportOf({ figure, quick: false, specification, records }), join(folder, figure));
  }
  const ablations = join(folder, ABLATIONS);
  writeReport(ablationsReport(findings.claims, originOf(readRecords(ablations))), ablations);
  writeWebPage(folder, findings);
  const pages = manualPages(findings, readFileSync(join(root, "README.md"), "utf8"));
  for (const [path, text] of Object.entries(pages)) writeFileSync(join(root, path), text);
  return findings;
}
