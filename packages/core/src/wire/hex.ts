// The methods of `Uint8Array` would not do: the guard hides them while a command of level 9 runs, the browsers of
// ES2022 lack them, and most callers have a digest, which is a string.
import { DIGEST_BYTES, type Digest } from "../kernel/ids.ts";

const DIGITS = "0123456789abcdef";
const DIGITS_OF_BYTE = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
const UNITS = Array.from({ length: 2 * DIGEST_BYTES }, () => 0);

/** Encodes bytes as lower-case hexadecimal digits. A digest is a string with one byte in each character. */
export function toHex(bytes: Uint8Array | Digest): string {
  if (typeof bytes === "string" && bytes.length === DIGEST_BYTES) return digestToHex(bytes);
  let text = "";
  for (let i = 0; i < bytes.length; i += 1)
    text += DIGITS_OF_BYTE[typeof bytes === "string" ? bytes.charCodeAt(i) : (bytes[i] as number)];
  return text;
}

/** Makes the text at once. V8 would keep a joined text as its 32 pieces, and copy these at the first use. */
function digestToHex(digest: Digest): string {
  for (let i = 0; i < DIGEST_BYTES; i += 1) {
    const byte = digest.charCodeAt(i);
    UNITS[2 * i] = DIGITS.charCodeAt(byte >> 4);
    UNITS[2 * i + 1] = DIGITS.charCodeAt(byte & 15);
  }
  return String.fromCharCode.apply(null, UNITS);
}

/** Decodes hexadecimal digits. The caller must have validated the text. */
export function fromHex(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = Number.parseInt(text.slice(i * 2, i * 2 + 2), 16);
  return bytes;
}
