import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "@destiny/core/kernel/invariant";
import { ABLATIONS } from "../claims/ablation.ts";
import { type Findings, findingsFrom } from "../claims/from-folder.ts";
import { ablationsReport, claimsPage } from "../claims/page.ts";
import { resultsPage, shippedReport, shortTable } from "../claims/results-page.ts";
import { SHIPPED_TIMERS } from "../claims/shipped-timers.ts";
import { FIGURES, SPECIFICATIONS } from "../experiments/catalogue.ts";
import { readRecords } from "../records/record-store.ts";
import { reportOf, writeReport } from "./figure-report.ts";
import { type Origin, originOf } from "./origin.ts";
import { markdownTable } from "./report.ts";
import { writeWebPage } from "./web-page.ts";

/** The README's table of results, and the warning that may precede it. */
const SUMMARY = /^(?:\*\*The records .*\n\n)?\| claim \|.*\n(?:\|.*\n)+/m;

/** The texts of the manual that follow from the records, by their paths in the repository. */
export function manualPages(findings: Findings, readme: string): Record<string, string> {
  const { origin, headlines, claims } = findings;
  invariant(SUMMARY.test(readme), 'a table in the README whose first heading is "claim"');
  return {
    "docs/experiments/results.md": resultsPage(headlines, origin),
    "docs/experiments/claims.md": claimsPage(claims, origin),
    "README.md": readme.replace(
      SUMMARY,
      () => `${shortWarning(origin)}${markdownTable(shortTable(headlines))}\n`,
    ),
  };
}

function shortWarning({ outdated }: Origin): string {
  return outdated.length === 0 ? "" : "**The records with the longer timers are older than the code.**\n\n";
}

/**
 * Writes everything in the repository that follows from its records anew, and runs no figure.
 * @public
 */
export function renewPages(root: string): Findings {
  const folder = join(root, "experiments");
  const findings = findingsFrom(folder);
  for (const figure of FIGURES) {
    const specification = SPECIFICATIONS[figure]?.full ?? null;
    const records = readRecords(join(folder, figure));
    if (specification !== null && records.length === 0) continue;
    writeReport(reportOf({ figure, quick: false, specification, records }), join(folder, figure));
  }
  const ablations = join(folder, ABLATIONS);
  writeReport(ablationsReport(findings.claims, originOf(readRecords(ablations))), ablations);
  const shipped = join(folder, SHIPPED_TIMERS);
  writeReport(shippedReport(findings.headlines, readRecords(shipped)), shipped);
  writeWebPage(folder, findings);
  const pages = manualPages(findings, readFileSync(join(root, "README.md"), "utf8"));
  for (const [path, text] of Object.entries(pages)) writeFileSync(join(root, path), text);
  return findings;
}
