// An entry of feature level 9: a header of text precedes the JSON, unless all members of the header have their defaults.
import { amountsEndIn } from "../../../state-tree/totals.ts";
import { pooledBytes } from "../../../wire/pooled-bytes.ts";
import { Scratch } from "../../../wire/scratch.ts";
import { decodeUtf8 } from "../../../wire/utf8.ts";
import { jsonText, parseStored, quote } from "../../values/canonical-json.ts";
import { type Failure, NO_KEYS, type StoredEntry } from "../stored-entry.ts";

/**
 * The bytes of `@` and of a line feed. Canonical JSON does not begin with the first, and does not contain the
 * second.
 */
const HEADER_START = 0x40;
const HEADER_END = 0x0a;
const HEADER = new Scratch(512);

/** Splits the stored bytes of an entry. The JSON is a copy, because a buffered write may keep it. */
export function decodeEntry(bytes: Uint8Array): StoredEntry {
  const start = amountsEndIn(bytes, 0, bytes.length);
  const amounts = start === 0 ? "" : decodeUtf8(bytes.subarray(0, start));
  const end = bytes[start] === HEADER_START ? bytes.indexOf(HEADER_END, start) + 1 : start;
  const json = joined("", bytes.subarray(end));
  if (end === start) return { generation: 0, indexKeys: NO_KEYS, failure: undefined, json, amounts };
  const header = parseStored(decodeUtf8(bytes.subarray(start + 1, end)));
  const [generation, keys = {}, failure] = header as [number, Record<string, string>?, Failure?];
  const indexKeys = new Map<number, string>();
  for (const id of Object.keys(keys)) indexKeys.set(Number(id), keys[id] as string);
  return { generation, indexKeys, failure, json, amounts };
}

/** A view of an entry's JSON if the entry is of this generation. The rest of the header is not decoded. */
export function jsonOfGeneration(bytes: Uint8Array, generation: number): Uint8Array | undefined {
  const start = amountsEndIn(bytes, 0, bytes.length);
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

/** The bytes under which an entry is stored. */
export function encodeEntry(entry: StoredEntry): Uint8Array {
  const start = (entry.amounts ?? "") + headerOf(entry);
  return start === "" ? entry.json : joined(start, entry.json);
}

function headerOf({ generation, indexKeys, failure }: StoredEntry): string {
  if (failure !== undefined) return `@[${generation},${keysText(indexKeys)},${jsonText(failure)}]\n`;
  if (indexKeys.size > 0) return `@[${generation},${keysText(indexKeys)}]\n`;
  return generation === 0 ? "" : `@[${generation}]\n`;
}

function joined(text: string, json: Uint8Array): Uint8Array {
  const start = HEADER.encode(text);
  const bytes = pooledBytes(start.length + json.length);
  bytes.set(start);
  bytes.set(json, start.length);
  return bytes;
}

function keysText(indexKeys: StoredEntry["indexKeys"]): string {
  const members: string[] = [];
  for (const [id, key] of indexKeys) members.push(`"${id}":${quote(key)}`);
  return `{${members.length === 1 ? members[0] : members.sort().join(",")}}`;
}
