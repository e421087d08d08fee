import { decodeUtf8 } from "../../wire/utf8.ts";
import { encodeJson } from "../canonical-json.ts";

/**
 * The bytes of `@` and of a line feed. Canonical JSON does not begin with the first, and does not contain the
 * second.
 */
const HEADER_START = 0x40;
const HEADER_END = 0x0a;

/**
 * Why an entry could not be brought up to date, and in which pass of the background steps over its
 * collection.
 */
export type Failure = readonly [pass: number, text: string];

/**
 * An entry of a collection. A header precedes the value's JSON unless all members of the header have their
 * defaults, so the entries of a collection without indexes and conversions are stored as plain JSON.
 */
export interface StoredEntry {
  /** The generation of the collection in which the entry was written; 0 by default. */
  readonly generation: number;
  /** The entry's encoded key in each index that lists the entry, by the id of the index. */
  readonly indexKeys: Readonly<Record<number, string>>;
  readonly failure?: Failure | undefined;
  readonly json: Uint8Array;
}

const NO_KEYS: StoredEntry["indexKeys"] = Object.freeze({});

/** Splits the stored bytes of an entry. `json` is a view of these bytes. */
export function decodeEntry(bytes: Uint8Array): StoredEntry {
  if (bytes[0] !== HEADER_START) return { generation: 0, indexKeys: NO_KEYS, json: bytes };
  const end = bytes.indexOf(HEADER_END);
  const [generation, indexKeys = NO_KEYS, failure] = JSON.parse(decodeUtf8(bytes.subarray(1, end)));
  return { generation, indexKeys, failure, json: bytes.subarray(end + 1) };
}

/** The bytes under which an entry is stored. */
export function encodeEntry({ generation, indexKeys, failure, json }: StoredEntry): Uint8Array {
  const members = failure === undefined ? (Object.keys(indexKeys).length === 0 ? 1 : 2) : 3;
  if (members === 1 && generation === 0) return json;
  const header = encodeJson([generation, indexKeys, failure].slice(0, members));
  const bytes = new Uint8Array(header.length + 2 + json.length);
  bytes[0] = HEADER_START;
  bytes.set(header, 1);
  bytes[header.length + 1] = HEADER_END;
  bytes.set(json, header.length + 2);
  return bytes;
}
