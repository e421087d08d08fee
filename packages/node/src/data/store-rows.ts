// Keys are handled as hexadecimal texts here, which have the order and the prefixes of their bytes.
import { intervalOfPrefix, remainderOf } from "@destiny/core/key-value/bytes";
import { fromStoredKey } from "@destiny/core/key-value/etcd/stored-key";
import { DeletionPending } from "@destiny/core/key-value/pending-deletion";
import { StoreDraft } from "@destiny/core/key-value/store-draft";
import { RESERVED } from "@destiny/core/service/storage/entries";
import type { Json } from "@destiny/core/service/values/canonical-json";
import type { Entries, TreeView } from "@destiny/core/state-tree/state-tree";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { DATA_LIMITS, type EntryRow, type Rows } from "./data-report.ts";
import { type Asked, selectKeys, takeRows, textOrHex } from "./rows.ts";

const SCANNED_PAGES_MAX = 1_024;
const SCANNED_BYTES_MAX = 16_777_216;
const UNSORTED =
  "The store has no ordered index until a client lists a range, so the keys are not sorted, and a page searches only some of them.";

/** Pages of the state's tree with their positions and keys, and the position of the following page. */
interface Scan {
  readonly pages: readonly (readonly [position: string, keys: string[]])[];
  readonly next: string | null;
}

/** Lists the keys of the built-in store. Unlike a client's range, this never builds the ordered index. */
export function storeRows(entries: Entries | null, asked: Asked): Rows<EntryRow> {
  if (entries?.tree === undefined)
    throw new Error("listing keys needs the state as a tree: run destiny upgrade");
  const { path, prefix, after, reverse, limit } = asked;
  const draft = new StoreDraft(entries, 0, {});
  if (draft.deletion !== null)
    throw new Error("the store is removing the keys of a large deletion: try again shortly");
  if (path.length > 1) throw new Error("name at most one key");
  if (path[0] !== undefined) return { rows: [rowOf(draft, toHex(encodeUtf8(path[0])))] };
  if (!draft.isIndexed || after?.includes(":"))
    return scannedRows(draft, { ...asked, prefix: toHex(encodeUtf8(prefix)) });
  const all = intervalOfPrefix(encodeUtf8(prefix));
  const interval = after === undefined ? all : remainderOf(all, fromHex(after), reverse);
  const keys = Array.from(draft.list(interval, limit + 1, reverse), ({ key }) => toHex(key));
  return takeRows(keys, limit, (key) => rowOf(draft, key));
}

/** All keys and values of a store that does not change. A large store without an ordered index is not sorted. */
export function* allOfStore(entries: Entries): Generator<{ readonly key: Json; readonly value: Json }> {
  const { isIndexed, deletion, tree } = new StoreDraft(entries, 0, {});
  for (const key of isIndexed && deletion === null ? indexedKeys(entries) : scannedKeys(tree)) {
    const value = valueInStore(entries, key);
    if (value !== undefined) yield { key: textOrHex(fromStoredKey(key)), value };
  }
}

/** The value of a key; undefined also if the key is deleted and not yet removed. */
export function valueInStore(entries: Entries, key: Uint8Array): Json | undefined {
  try {
    const value = new StoreDraft(entries, 0, {}).get(key)?.value;
    return value && textOrHex(value);
  } catch (error) {
    if (error instanceof DeletionPending) return undefined;
    throw error;
  }
}

function* indexedKeys(entries: Entries): Generator<Uint8Array> {
  for (let rest = intervalOfPrefix(new Uint8Array(0)); ;) {
    const { keys } = new StoreDraft(entries, 0, {}).keysOf(rest, DATA_LIMITS.rowsMax);
    const last = keys.at(-1);
    if (last === undefined) return;
    yield* keys;
    rest = remainderOf(rest, last, false);
  }
}

function* scannedKeys(tree: TreeView): Generator<Uint8Array> {
  for (let from: string | null = ""; from !== null;) {
    const { pages, next } = scan(tree, from);
    for (const key of pages.flatMap(([, keys]) => keys).sort()) yield fromHex(key);
    from = next;
  }
}

/** A store that one scan covers is sorted. In a larger one, a cursor is `position:key`, or `position:-`. */
function scannedRows(draft: StoreDraft, asked: Asked): Rows<EntryRow> {
  const [from = "", last] = asked.after?.includes(":") ? asked.after.split(":") : [];
  const { pages, next } = scan(draft.tree, from);
  if (last === undefined && next === null) {
    const all = pages.flatMap(([, keys]) => keys);
    return takeRows(selectKeys(all, asked), asked.limit, (key) => rowOf(draft, key));
  }
  const found = pages.flatMap(([position, keys]) =>
    selectKeys(keys, { ...asked, reverse: false, after: position === from ? last : undefined }).map(
      (key) => [position, key] as const,
    ),
  );
  const page = takeRows(
    found,
    asked.limit,
    ([, key]) => rowOf(draft, key),
    (each) => each.join(":"),
  );
  return { rows: page.rows, next: page.next ?? (next === null ? undefined : `${next}:-`), note: UNSORTED };
}

function scan(tree: TreeView, from: string): Scan {
  const pages: Scan["pages"][number][] = [];
  let next: string | null = from;
  let count = 0;
  let bytes = 0;
  while (
    next !== null &&
    pages.length < SCANNED_PAGES_MAX &&
    count < DATA_LIMITS.scannedKeys &&
    bytes < SCANNED_BYTES_MAX
  ) {
    const page = tree.scan(fromHex(next));
    const own = page.entries.filter(({ key }) => key[0] !== RESERVED);
    pages.push([next, own.map(({ key }) => Buffer.from(key).toString("hex"))]);
    count += page.entries.length;
    for (const { value } of page.entries) bytes += value.length;
    next = page.next && toHex(page.next);
  }
  return { pages, next };
}

function rowOf(draft: StoreDraft, hex: string): EntryRow {
  const stored = fromHex(hex);
  const text = textOrHex(fromStoredKey(stored));
  const key = typeof text === "string" ? text : JSON.stringify(text);
  const value = draft.value(stored);
  if (value === undefined) throw new Error(`the store has no key ${JSON.stringify(key)}`);
  return { key, value: textOrHex(value) };
}
