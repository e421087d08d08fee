import type { Digest } from "../kernel/ids.ts";

const DIGITS_OF_BYTE = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** Encodes bytes as lower-case hexadecimal digits. A digest is a string with one byte in each character. */
export function toHex(bytes: Uint8Array | Digest): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 1)
    text += DIGITS_OF_BYTE[typeof bytes === "string" ? bytes.charCodeAt(i) : (bytes[i] as number)];
  return text;
}

/** Decodes hexadecimal digits. The caller must have validated the text. */
export function fromHex(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = Number.parseInt(text.slice(i * 2, i * 2 + 2), 16);
  return bytes;
}
