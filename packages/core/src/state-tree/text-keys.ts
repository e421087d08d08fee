// A text as a key of `Entries.ordered`. Each UTF-16 code unit is encoded by itself, as in CESU-8, so the bytes are
// ordered as `<` orders the texts, and a bound may end within a surrogate pair.
import { Scratch } from "../wire/scratch.ts";
import { decodeUtf8, encodeUtf8, isUtf8, isWellFormed } from "../wire/utf8.ts";

const KEY = new Scratch(1_024);
const SURROGATE_START = 0xed;
/** A bound of a range can have more characters than a call can have arguments. */
const ARGUMENTS_MAX = 4_096;
const { charCodeAt } = String.prototype;
const { fromCharCode } = String;

/** The key for a text from its character `start` on. The result is valid until the next call. */
export function keyOfText(text: string, start = 0): Uint8Array {
  const { length } = text;
  const ascii = KEY.view(length - start);
  let all = 0;
  for (let at = start; at < length; at += 1) {
    const unit = charCodeAt.call(text, at);
    ascii[at - start] = unit;
    all |= unit;
  }
  return all < 0x80 ? ascii : encodeUnits(text, start);
}

function encodeUnits(text: string, start: number): Uint8Array {
  const bytes = KEY.view(3 * (text.length - start));
  return bytes.subarray(0, writeKeyText(text.slice(start), bytes, 0));
}

/** Writes a text at an offset, with up to three bytes for each character. Returns the offset after them. */
export function writeKeyText(text: string, bytes: Uint8Array, start: number): number {
  let at = start;
  for (let index = 0, { length } = text; index < length; index += 1)
    at = writeKeyUnit(charCodeAt.call(text, index), bytes, at);
  return at;
}

/** As {@link writeKeyText}, for one code unit. */
export function writeKeyUnit(unit: number, bytes: Uint8Array, start: number): number {
  let at = start;
  if (unit >= 0x800) bytes[at++] = 0xe0 | (unit >> 12);
  if (unit >= 0x80) bytes[at++] = (unit < 0x800 ? 0xc0 : 0x80) | ((unit >> 6) & 0x3f);
  bytes[at] = unit < 0x80 ? unit : 0x80 | (unit & 0x3f);
  return at + 1;
}

/** The key in `Entries.ordered` for a key in UTF-8. The two differ in characters above U+FFFF. */
export function orderedKeyOf(key: Uint8Array): Uint8Array {
  return key.some((byte) => byte >= 0xf0) && isUtf8(key) ? keyOfText(decodeUtf8(key)) : key;
}

/** The reverse of {@link orderedKeyOf}. */
export function hashedKeyOf(key: Uint8Array): Uint8Array {
  if (!key.includes(SURROGATE_START)) return key;
  const text = textOfKey(key);
  return isWellFormed(text) ? encodeUtf8(text) : key;
}

/** The reverse of {@link keyOfText}. */
export function textOfKey(key: Uint8Array, start = 0, end: number = key.length): string {
  let text = "";
  const units: number[] = [];
  for (let at = start; at < end;) {
    let unit = key[at] as number;
    const next = at + (unit < 0x80 ? 1 : unit < 0xe0 ? 2 : 3);
    if (unit >= 0x80) unit &= 0x1f;
    for (at += 1; at < next; at += 1) unit = (unit << 6) | ((key[at] as number) & 0x3f);
    if (units.push(unit) === ARGUMENTS_MAX) text += fromCharCode.apply(null, units.splice(0));
  }
  return text + fromCharCode.apply(null, units);
}
