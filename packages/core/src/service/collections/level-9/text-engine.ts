// This folder runs collections as feature level 9 does, with its bytes and its counts of work.
import type { EntryMap } from "../../storage/entry-map.ts";
import type { Watchers } from "../changes.ts";
import type { Engine } from "../engine.ts";
import { CollectionChanges } from "./collection-changes.ts";
import { TextAccess } from "./text-access.ts";
import { TextTable } from "./text-table.ts";

export function textEngine(entries: EntryMap, watchers: Watchers): Engine {
  const changes = new CollectionChanges(entries, watchers);
  return {
    changes,
    open(name, rules, storage) {
      const table = new TextTable(name, rules, storage, changes);
      return { table, access: new TextAccess(table, changes) };
    },
  };
}
