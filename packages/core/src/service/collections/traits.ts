import { sizeOf } from "../../wire/byte-ranges.ts";
import type { ServiceTraits } from "../interface/service-traits.ts";
import { holdsKeyList, keyCountIn } from "./key-lists.ts";
import { readRow, storedKeysIn } from "./rows/row-header.ts";

const COLON = 0x3a;
const NUMBER_SIGN = 0x23;
/** What a row of an index counts beside its two keys and its amounts. */
const INDEX_ROW_BYTES = 12;

/**
 * The collection of the entry with this name; undefined for other records. A collection's name is followed by a colon
 * in its entries, and by a number sign elsewhere.
 */
export function collectionOfRow(name: Uint8Array): Uint8Array | undefined {
  const end = name.findIndex((byte) => byte === COLON || byte === NUMBER_SIGN);
  return name[end] === COLON ? name.subarray(0, end) : undefined;
}

/** The size of the rows that an entry has in indexes, by the keys in its header. */
function indexBytesOf(name: Uint8Array, row: Uint8Array): number {
  const collection = collectionOfRow(name);
  if (collection === undefined) return 0;
  const { keys, amounts } = readRow(row, 0, row.length);
  const rowBytes = INDEX_ROW_BYTES + name.length - collection.length - 1;
  let bytes = 0;
  for (const [, stored] of storedKeysIn(keys))
    bytes +=
      sizeOf(stored) + (holdsKeyList(stored) ? rowBytes * keyCountIn(stored) : rowBytes + sizeOf(amounts));
  return bytes;
}

/** The traits in which a service with collections differs from other services. */
export const COLLECTIONS_TRAITS: Partial<ServiceTraits> = {
  isData: (key) => collectionOfRow(key) !== undefined,
  indexBytesOf,
};
