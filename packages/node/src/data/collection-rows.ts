import type { IndexRange } from "@destiny/core/service/interface/collection-types";
import type { CollectionView } from "@destiny/core/service/interface/state-view";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { functionGuard } from "@destiny/core/service/values/function-guard";
import { describeError } from "../service/output/error-description.ts";
import type { EntryRow, Rows } from "./data-report.ts";
import { type Asked, parsedIfJson, takeRows } from "./rows.ts";

/** Lists the entries of the collection that the path names, or one entry. An empty path has no rows. */
export function collectionRows(views: ReadonlyMap<string, CollectionView>, asked: Asked): Rows<EntryRow> {
  const { path, index, prefix, reverse, after, limit } = asked;
  const [name, key] = path;
  if (name === undefined) return { rows: [] };
  const view = views.get(name);
  if (view === undefined)
    throw new Error(
      `there is no collection ${JSON.stringify(name)}: the service has ${[...views.keys()].join(", ")}`,
    );
  if (path.length > 2) throw new Error("name a collection and at most one key");
  if (key !== undefined) {
    if (!view.collection.has(key)) throw new Error(`${name} has no key ${JSON.stringify(key)}`);
    return { rows: [rowOf(view, key)] };
  }
  if (index !== undefined) return indexRows(view, index, asked);
  // Ranges ignore `after` below feature level 4, and bounds work at every level.
  const bound = after !== undefined && (reverse ? { to: after } : { from: `${after}\0` });
  return takeRows(view.collection.keys({ prefix, reverse, ...bound }), limit, (each) => rowOf(view, each));
}

function rowOf({ collection }: CollectionView, key: string): EntryRow {
  try {
    return { key, value: collection.get(key) as Json };
  } catch (error) {
    // An entry whose conversion fails must not hide the others.
    return { key, error: describeError(error) };
  }
}

function indexRows({ collection, indexes }: CollectionView, index: string, asked: Asked): Rows<EntryRow> {
  const { reverse, after, limit } = asked;
  const prefix = (asked.prefix === "" ? undefined : parsedIfJson(asked.prefix)) as IndexRange["prefix"];
  const { entries, next } = collection.index(index).page({ prefix, reverse, after, limit });
  const keyOf = indexes.get(index);
  return {
    rows: entries.map(([key, value]) => ({
      key,
      indexKey: functionGuard().pure(() => keyOf?.(value, key)) as Json,
      value,
    })),
    next,
  };
}
