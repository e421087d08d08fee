import type { IndexKey, IndexRange, Range } from "@destiny/core/service/interface/collection-types";
import type { CollectionView } from "@destiny/core/service/interface/state-view";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { functionGuard } from "@destiny/core/service/values/function-guard";
import { describeError } from "@destiny/runtime/determinism/output/error-description";
import type { EntryRow, Rows } from "./data-report.ts";
import { type Asked, parsedIfJson, takeRows } from "./rows.ts";

/** Lists the entries of the collection that the path names, or one entry. An empty path has no rows. */
export function collectionRows(views: ReadonlyMap<string, CollectionView>, asked: Asked): Rows<EntryRow> {
  const { path, index, prefix, reverse, after, limit } = asked;
  const [name, key] = path;
  if (name === undefined) return { rows: [] };
  const view = views.get(name);
  if (view === undefined) throw new Error(noCollection(views, name));
  if (path.length > 2) throw new Error("name a collection and at most one key");
  if (key !== undefined) {
    if (!view.collection.has(keyIn(view, key)))
      throw new Error(`${name} has no key ${JSON.stringify(keyIn(view, key))}`);
    return { rows: [rowOf(view, key)] };
  }
  if (index !== undefined) return indexRows(view, index, asked);
  if (view.hasTypedKeys) return takeRows(typedKeys(view, asked), limit, (each) => rowOf(view, each));
  return takeRows(view.collection.keys({ prefix, reverse, after }) as Iterable<string>, limit, (each) =>
    rowOf(view, each),
  );
}

/** For numbers, a prefix selects that number. */
function typedKeys(view: CollectionView, { prefix, reverse, after, limit }: Asked): string[] {
  const [first] = view.collection.keys({ limit: 1 });
  if (first === undefined) return [];
  if (prefix && !Array.isArray(first)) return view.collection.has(keyIn(view, prefix)) ? [prefix] : [];
  const range = {
    ...(prefix && boundsOfLists(prefix, typeof (first as readonly unknown[])[0] === "string")),
    after: after && keyIn(view, after),
  };
  return [...view.collection.keys({ ...range, reverse, limit: limit + 1 } as Range<IndexKey>)].map(textOf);
}

/**
 * The lists that begin with what an operator has typed: the JSON of whole first parts, that JSON as far as it is typed,
 * or the beginning of the first part.
 */
function boundsOfLists(typed: string, beginsWithText: boolean): object {
  const whole = [typed, `${typed.replace(/,\s*$/, "")}]`].map(parsedIfJson).find(Array.isArray);
  if (whole !== undefined) return whole.length === 0 ? {} : { prefix: whole };
  const begun = parsedIfJson(`${typed}"]`);
  const first = parsedIfJson(typed);
  if (!Array.isArray(begun) && !beginsWithText) return { prefix: [first] };
  const parts = Array.isArray(begun) ? begun : [typeof first === "string" ? first : typed];
  // Feature level 9 has no `startsWith`. U+FFFF is no character, and sorts after all that are.
  return { from: parts, to: parts.with(-1, `${parts.at(-1)}\uffff`) };
}

/** An operator reads and types a key that is a number or a list as JSON. */
export function keyIn({ hasTypedKeys }: CollectionView, text: string): IndexKey {
  if (!hasTypedKeys) return text;
  const key = parsedIfJson(text);
  if (typeof key === "number" || Array.isArray(key)) return key as IndexKey;
  throw new Error(`write the keys of this collection as JSON, such as 7 or ["acme", 7]`);
}

function textOf(key: IndexKey): string {
  return typeof key === "string" ? key : JSON.stringify(key);
}

function rowOf(view: CollectionView, key: string): EntryRow {
  try {
    return { key, value: view.collection.get(keyIn(view, key)) as Json };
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
      key: textOf(key),
      indexKey: functionGuard().pure(() => keyOf?.(value, key)) as Json,
      value,
    })),
    next,
  };
}

/** Says that a name is not among these collections. */
export function noCollection(views: ReadonlyMap<string, CollectionView>, name: string | undefined): string {
  return `there is no collection ${JSON.stringify(name)}: the service has ${[...views.keys()].join(", ")}`;
}
