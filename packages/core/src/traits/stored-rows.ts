// What a proof of an entry needs to know of collections.
import { CATALOG_NAME } from "../service/collections/changes.ts";
import { RowReader } from "../service/collections/rows/row-reader.ts";
import { collectionOfRow } from "../service/collections/traits.ts";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";

export const CATALOG_ENTRY: Uint8Array = encodeUtf8(CATALOG_NAME);

export function isRowName(name: Uint8Array): boolean {
  return collectionOfRow(name) !== undefined;
}

/** The value of a row with this name. Throws `DecodeError`. */
export function jsonOfRow(name: Uint8Array, row: Uint8Array, catalog: Uint8Array | undefined): Uint8Array {
  return new RowReader(catalog).decode(decodeUtf8(collectionOfRow(name) ?? name), row).json;
}
