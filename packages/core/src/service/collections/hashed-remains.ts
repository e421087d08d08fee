// Collections were once stored in the hashed tree, as entries NAME:KEY. Their keys, their failed keys and the rows of
// each index were B+ trees there: a head, and nodes under the head's name followed by a number. Such data is refused,
// because it would look empty. A tree without keys can remain, and is a part of the state's digest.
import { ConfigurationError } from "../../kernel/configuration-error.ts";
import type { Entries } from "../../state-tree/entries.ts";
import { keyOfText } from "../../state-tree/ordered/text-keys.ts";
import { decodeUtf8, encodeUtf8, isUtf8 } from "../../wire/utf8.ts";
import { CATALOG_NAME } from "./key-set.ts";
import type { Layout } from "./layout.ts";

const HEAD = /^\{"height":(\d+),"next":(\d+),"root":(\d+),"size":(\d+)\}$/;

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
    if (sizeIn(read(`${name}#`)) > 0) return name;
    names.add(name);
  }
  // A collection that a version has emptied and left out keeps its unfinished move for ever.
  return layoutsIn(read(CATALOG_NAME)).find(({ name, move }) => move && hasOrderedKeys(entries, name))?.name;
}

/** The refusal of a state that has such a collection. */
export function hashedCollectionError(name: string): ConfigurationError {
  return new ConfigurationError(
    `the collection ${name} is stored in an older form, so the data needs destiny migrate: ` +
      "run destiny migrate --check on it",
  );
}

function sizeIn(head: Uint8Array | undefined): number {
  return head && isUtf8(head) ? Number(HEAD.exec(decodeUtf8(head))?.[4] ?? 0) : 0;
}

function layoutsIn(catalog: Uint8Array | undefined): Layout[] {
  const text = catalog && isUtf8(catalog) ? decodeUtf8(catalog) : "";
  return text.startsWith('{"dropped":') ? JSON.parse(text).layouts : [];
}

function hasOrderedKeys({ ordered }: Entries, collection: string): boolean {
  const [from, to] = [":", ";"].map((end) => keyOfText(collection + end, 0).slice()) as [
    Uint8Array,
    Uint8Array,
  ];
  return ordered !== undefined && ordered.total(from, to).count > 0;
}
