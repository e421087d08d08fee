import { amountsLength } from "../../state-tree/ordered/totals.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";
import { jsonText, parseStored, quote } from "../values/canonical-json.ts";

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
  readonly indexKeys: ReadonlyMap<number, string>;
  readonly failure?: Failure | undefined;
  readonly json: string;
  /** The summed fields as the ordered tree reads them, which precede the header. Each row of the entry has a copy. */
  readonly amounts?: string;
}

/** A write of one entry. `next` is undefined for a deletion. */
export interface EntryWrite {
  readonly key: string;
  readonly old: StoredEntry | undefined;
  readonly next: StoredEntry | undefined;
}

export const NO_KEYS: StoredEntry["indexKeys"] = new Map();

/** Splits the stored bytes of an entry. */
export function decodeEntry(bytes: Uint8Array): StoredEntry {
  const start = amountsLength(bytes);
  if (start > 0)
    return { ...decodeEntry(bytes.subarray(start)), amounts: decodeUtf8(bytes.subarray(0, start)) };
  const text = decodeUtf8(bytes);
  if (bytes[0] !== HEADER_START) return { generation: 0, indexKeys: NO_KEYS, failure: undefined, json: text };
  const end = text.indexOf("\n");
  const header = parseStored(text.slice(1, end)) as [number, Record<string, string>?, Failure?];
  return {
    generation: header[0],
    indexKeys: new Map(Object.entries(header[1] ?? {}).map(([id, key]) => [Number(id), key])),
    failure: header[2],
    json: text.slice(end + 1),
  };
}

/** A view of an entry's JSON if the entry is of this generation. The rest of the header is not decoded. */
export function jsonOfGeneration(bytes: Uint8Array, generation: number): Uint8Array | undefined {
  const start = amountsLength(bytes);
  if (start > 0) return jsonOfGeneration(bytes.subarray(start), generation);
  if (bytes[0] !== HEADER_START) return generation === 0 ? bytes : undefined;
  let found = 0;
  for (let at = 2; ; at += 1) {
    const digit = (bytes[at] as number) - 0x30;
    if (!(digit >= 0 && digit <= 9)) break;
    found = 10 * found + digit;
  }
  return found === generation ? bytes.subarray(bytes.indexOf(HEADER_END) + 1) : undefined;
}

/** The text under which an entry is stored. */
export function encodeEntry({ generation, indexKeys, failure, json, amounts = "" }: StoredEntry): string {
  const keys = keysText(indexKeys);
  if (failure !== undefined) return `${amounts}@[${generation},${keys},${jsonText(failure)}]\n${json}`;
  if (keys !== "{}") return `${amounts}@[${generation},${keys}]\n${json}`;
  return generation === 0 ? amounts + json : `${amounts}@[${generation}]\n${json}`;
}

function keysText(indexKeys: StoredEntry["indexKeys"]): string {
  if (indexKeys.size === 0) return "{}";
  const members = [...indexKeys].map(([id, key]) => `"${id}":${quote(key)}`);
  return `{${members.length === 1 ? members[0] : members.sort().join(",")}}`;
}
