// A text as a key of the ordered tree. Each UTF-16 code unit is encoded by itself, as in CESU-8, so the bytes are
// ordered as `<` orders the texts, and a bound may end within a surrogate pair.
import { Scratch } from "../wire/scratch.ts";
import { decodeUtf8, encodeUtf8, isUtf8, isWellFormed } from "../wire/utf8.ts";

const KEY = new Scratch(1_024);
const SURROGATE_START = 0xed;
const { charCodeAt } = String.prototype;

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
  const { length } = text;
  const bytes = KEY.view(3 * (length - start));
  let size = 0;
  for (let at = start; at < length; at += 1) {
    const unit = charCodeAt.call(text, at);
    if (unit >= 0x800) bytes[size++] = 0xe0 | (unit >> 12);
    if (unit >= 0x80) bytes[size++] = (unit < 0x800 ? 0xc0 : 0x80) | ((unit >> 6) & 0x3f);
    bytes[size++] = unit < 0x80 ? unit : 0x80 | (unit & 0x3f);
  }
  return bytes.subarray(0, size);
}

/** The key in the ordered tree for a key of the hashed tree. The two differ in characters above U+FFFF. */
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
export function textOfKey(key: Uint8Array): string {
  const units: number[] = [];
  for (let at = 0; at < key.length;) {
    let unit = key[at] as number;
    const end = at + (unit < 0x80 ? 1 : unit < 0xe0 ? 2 : 3);
    if (unit >= 0x80) unit &= 0x1f;
    for (at += 1; at < end; at += 1) unit = (unit << 6) | ((key[at] as number) & 0x3f);
    units.push(unit);
  }
  return String.fromCharCode.apply(null, units);
}
