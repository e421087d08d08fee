import type { CollectionRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import type { Changes, Watchers } from "./changes.ts";
import type { EntryAccess } from "./entry-access.ts";
import { JobTable } from "./jobs/job-table.ts";
import { OpenChanges } from "./open/open-changes.ts";
import { RowAccess } from "./open/row-access.ts";
import { RowTable } from "./open/row-table.ts";
import type { Storage, Table } from "./table.ts";

/** The parts of a state of collections that depend on the form of its rows. */
export interface Engine {
  readonly changes: Changes;
  /** Absent at feature level 9. */
  readonly jobs?: JobTable;
  open(name: string, rules: CollectionRules, storage: Storage): { table: Table; access: EntryAccess };
}

export function rowEngine(entries: EntryMap, watchers: Watchers): Engine {
  const changes = new OpenChanges(entries, watchers);
  const jobs = new JobTable(changes);
  return {
    changes,
    jobs,
    open(name, rules, storage) {
      const table = new RowTable(name, rules, storage, { changes, jobs });
      const rows = { table, access: new RowAccess(table, changes) };
      jobs.rows.set(name, rows);
      return rows;
    },
  };
}
