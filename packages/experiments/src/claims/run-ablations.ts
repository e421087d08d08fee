import { dirname } from "node:path";
import { usedBy } from "../experiments/course.ts";
import { execute } from "../experiments/execute.ts";
import type { FigureOptions, FigureResult } from "../experiments/run-figure.ts";
import { writeReport } from "../figures/figure-report.ts";
import { RecordStore } from "../records/record-store.ts";
import { ABLATIONS, ablationCourses } from "./ablation.ts";
import { readReasons } from "./claim.ts";
import { evidenceFrom } from "./from-folder.ts";
import { ablationsTable } from "./page.ts";
import { judgeClaims } from "./verdict.ts";

/** Runs the ablations of the figures that are recorded beside `folder`, and writes their records and table into it. */
export async function runAblations(options: Omit<FigureOptions, "figure">): Promise<FigureResult> {
  const { folder, version, anyVersion, drawOnly, run, jobs, signal, observe, selection } = options;
  const store = new RecordStore({ experiment: ABLATIONS, folder, version, anyVersion });
  const runs = Object.values(readReasons()).flatMap(({ ablations = [] }) =>
    ablations.flatMap((each) => each.runs),
  );
  const { evidence } = evidenceFrom(dirname(folder));
  if (!drawOnly) {
    const chosen = runs.filter(
      ({ protocol, replicas }) =>
        (selection?.protocols?.includes(protocol) ?? true) && (selection?.sizes?.includes(replicas) ?? true),
    );
    const courses = ablationCourses(chosen, evidence);
    await execute({ courses, outcomes: store, run, jobs, signal, observer: observe(courses, store.lookup) });
  }
  const all = ablationCourses(runs, evidence);
  const records = store.recordsOf(usedBy(all, store.lookupAny));
  if (!drawOnly) store.keepOnly(records);
  const report = {
    title: "Ablations: claims that fail, with other costs or loads",
    notes: ["Made by `destiny experiment ablations`, from the figures that are recorded beside this folder."],
    drawings: [],
    tables: [ablationsTable(judgeClaims(evidenceFrom(dirname(folder)).evidence))],
  };
  writeReport(report, folder);
  return { report, records: records.length };
}
