import type { JobWork } from "../../interface/job-work.ts";
import type { JobTable } from "./job-table.ts";

/** How the replica's view reaches a state's jobs. */
interface JobAccess {
  /** The table with its records up to date; undefined at a feature level without jobs. */
  current(): JobTable | undefined;
  /** Runs a change of the state, and returns its units of work. */
  change(run: (jobs: JobTable) => void): number;
}

const NO_JOBS = Object.freeze([]);

/** The jobs of a state of collections, as a replica drives them. */
export function jobWorkOf({ current, change }: JobAccess): JobWork {
  return {
    unfinished: () => current()?.records.unfinished ?? NO_JOBS,
    setPace: (number, pace) => void change((jobs) => jobs.setPace(number, pace)),
    stop: (number, failure) => void change((jobs) => jobs.stop(number, failure)),
    clear: (number) => change((jobs) => jobs.clear(number)),
    deficit: () => current()?.records.deficit ?? 0,
    setDeficit(units) {
      change(({ records }) => {
        records.deficit = units;
        records.saveList();
      });
    },
    takeFailedAt() {
      const jobs = current();
      const failedAt = jobs?.failedAt ?? null;
      if (jobs !== undefined) jobs.failedAt = null;
      return failedAt;
    },
  };
}
