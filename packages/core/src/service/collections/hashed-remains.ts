// Collections were once stored in the hashed tree, as entries NAME:KEY. Their keys, their failed keys and the rows of
// each index were B+ trees there: a head, and nodes under the head's name followed by a number. Such data is refused,
// because it would look empty. A tree without keys can remain, and is a part of the state's digest.
import { ConfigurationError } from "../../kernel/configuration-error.ts";
import type { Entries } from "../../state-tree/entries.ts";
import { keyOfText } from "../../state-tree/text-keys.ts";
import { decodeUtf8, encodeUtf8, isUtf8 } from "../../wire/utf8.ts";
import { jsonText } from "../values/canonical-json.ts";
import { CATALOG_NAME, type Changes } from "./changes.ts";
import type { Layout } from "./layout.ts";

interface Head {
  /** The number of the next node that the tree would have made. */
  readonly next: number;
  /** The number of keys. */
  readonly size: number;
}

const HEAD_TEXT = /^\{"height":\d+,"next":\d+,"root":\d+,"size":\d+\}$/;
/** What a tree without a stored head has. */
const NO_HEAD: Head = { next: 1, size: 0 };
/** The most nodes that one background step deletes. */
const STEP_NODES_MAX = 500;

/**
 * The name of a collection that is still in the hashed tree, wholly or in part; undefined if there is none. Only
 * reads the entries of a service, and needs no program. Without such a collection, it visits all hashed entries: a
 * few for collections, but all keys of the store.
 */
export function findHashedCollection(entries: Entries): string | undefined {
  const read = (name: string): Uint8Array | undefined => entries.get(encodeUtf8(name));
  const names = new Set<string>();
  for (const { key } of entries.entries()) {
    const name = isUtf8(key) ? /^([^:#]*)[:#]/.exec(decodeUtf8(key))?.[1] : undefined;
    if (name === undefined || names.has(name)) continue;
    if (headIn(read(`${name}#`)).size > 0) return name;
    names.add(name);
  }
  // A collection that a version has emptied and left out keeps its unfinished move for ever.
  return layoutsIn(read(CATALOG_NAME)).find(({ name, move }) => move && hasOrderedKeys(entries, name))?.name;
}

/**
 * Throws if a collection has anything in the hashed tree. Each head that is read counts against the limits of a
 * conversion, so the reads must stay as they are.
 */
export function refuseHashed(changes: Changes, { name, isOrdered, move, indexes }: Layout): void {
  const heads = isOrdered ? [] : [`${name}#`, `${name}#!`, ...indexes.map(({ id }) => headOfIndex(id))];
  if (move === undefined && heads.every((head) => headIn(changes.record(head)).size === 0)) return;
  throw new ConfigurationError(
    `the collection ${name} is stored in an older form, so the data needs destiny migrate: ` +
      "run destiny migrate --check on it",
  );
}

/** Deletes some of the nodes that a dropped index has left in the hashed tree. Returns whether none is left. */
export function discardHashedNodes(changes: Changes, id: number): boolean {
  const name = headOfIndex(id);
  const head = headIn(changes.record(name));
  const next = Math.max(0, head.next - STEP_NODES_MAX);
  for (let node = next; node < head.next; node += 1) changes.setRecord(name + node, null);
  changes.setRecord(name, next === 0 ? null : jsonText({ ...head, next }));
  return next === 0;
}

function headOfIndex(id: number): string {
  return `${CATALOG_NAME}${id}#`;
}

function headIn(bytes: Uint8Array | undefined): Head {
  const text = textIn(bytes);
  return HEAD_TEXT.test(text) ? JSON.parse(text) : NO_HEAD;
}

/** Empty for other bytes than text, which a service without collections may store under any key. */
function textIn(bytes: Uint8Array | undefined): string {
  return bytes && isUtf8(bytes) ? decodeUtf8(bytes) : "";
}

function layoutsIn(catalog: Uint8Array | undefined): Layout[] {
  const text = textIn(catalog);
  return text.startsWith('{"dropped":') ? JSON.parse(text).layouts : [];
}

function hasOrderedKeys({ ordered }: Entries, collection: string): boolean {
  const [from, to] = [":", ";"].map((end) => keyOfText(collection + end, 0).slice()) as [
    Uint8Array,
    Uint8Array,
  ];
  return ordered !== undefined && ordered.total(from, to).count > 0;
}
