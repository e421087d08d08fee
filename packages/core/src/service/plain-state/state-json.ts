// The JSON of a whole state. Feature level 9 does not limit a plain state, so it can be longer than any text.
import { decodeJson } from "../values/canonical-json.ts";
import { checkData, type Json } from "../values/checked-data.ts";
import { longJsonOf, TEXT_BYTES_MAX } from "../values/json-writer.ts";

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const LIST_START = 0x5b;
const BACKSLASH = 0x5c;
const LIST_END = 0x5d;
const OBJECT_START = 0x7b;
const OBJECT_END = 0x7d;

/** As `encodeJson`, at any length. */
export function encodeStateJson(state: unknown): Uint8Array {
  return longJsonOf(checkData(state, { dropsUndefined: false, isCounted: false }));
}

/**
 * As `decodeJson`. A list or object above `textBytesMax` is parsed member by member, without a check of its
 * punctuation, so the caller must compare the bytes with those of {@link encodeStateJson}.
 */
export function decodeStateJson(bytes: Uint8Array, textBytesMax: number = TEXT_BYTES_MAX): Json {
  const isList = bytes[0] === LIST_START;
  if (bytes.length <= textBytesMax || !(isList || bytes[0] === OBJECT_START)) return decodeJson(bytes);
  const values = Array.from(piecesOf(bytes), (piece) => decodeStateJson(piece, textBytesMax));
  if (isList) return values;
  const members: [unknown, Json | undefined][] = [];
  for (let at = 0; at < values.length; at += 2) members.push([values[at], values[at + 1]]);
  return Object.fromEntries(members);
}

/** The items of a list, or the keys and values of an object in turn. */
function* piecesOf(bytes: Uint8Array): Generator<Uint8Array> {
  const end = bytes.length - 1;
  let start = 1;
  let depth = 0;
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at];
    if (byte === QUOTE) at = endOfText(bytes, at);
    depth += changeOfDepth(byte);
    if (depth > 0 || (byte !== COMMA && byte !== COLON)) continue;
    yield bytes.subarray(start, at);
    start = at + 1;
  }
  if (start < end) yield bytes.subarray(start, end);
}

function changeOfDepth(byte: number | undefined): number {
  if (byte === LIST_START || byte === OBJECT_START) return 1;
  return byte === LIST_END || byte === OBJECT_END ? -1 : 0;
}

/** The position of the quotation mark that ends the text which begins at `start`. */
function endOfText(bytes: Uint8Array, start: number): number {
  const { length } = bytes;
  let at = start + 1;
  while (at < length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  return at;
}
