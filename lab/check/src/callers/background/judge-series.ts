import { demand } from "../../oracles/violation.ts";
import type { Tally } from "../../run/tally.ts";
import { type Note, SERIES } from "./journal.ts";

/** Two agreed times between which every series was in force, and has run all that was due. */
export interface Covered {
  readonly from: number;
  readonly until: number;
}

/** S26: each time of each series has run exactly once, and not early. Failed runs have been repeated by now. */
export function judgeSeries(journal: readonly Note[], { from, until }: Covered, tally: Tally): void {
  const all = journal.filter((note) => note.type === "occurrence");
  for (const [name, { periodMillis, firstMillis }] of Object.entries(SERIES)) {
    const holds = (condition: boolean, at: number, otherwise: string): void =>
      demand(condition, "S26 recurring", () => `${name} for ${new Date(at).toISOString()} ${otherwise}`);
    const runs = all.filter(({ series }) => series === name).sort((a, b) => a.at - b.at);
    let last: number | null = null;
    for (const { at, previous, now } of runs) {
      holds((at - firstMillis) % periodMillis === 0, at, "is no time of its calendar");
      holds(at !== last, at, "has run twice");
      holds(last === null || at === last + periodMillis, at - periodMillis, "has never run");
      holds(previous === last, at, `follows ${last}, and is told ${previous}`);
      holds(now >= at, at, `has run ${at - now} ms early`);
      tally.add(now - at >= periodMillis ? "occurrences that were made up" : "occurrences in time");
      last = at;
    }
    const after = (time: number): number => time - ((time - firstMillis) % periodMillis) + periodMillis;
    for (let at = after(from); at <= until; at += periodMillis)
      holds(
        runs.some((run) => run.at === at),
        at,
        "has never run",
      );
  }
}
