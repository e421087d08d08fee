import type { Digest } from "@destiny/core/kernel/ids";

/** Bytes, or a digest, as lower-case hexadecimal digits. */
export function toHex(bytes: Uint8Array | Digest): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = typeof bytes === "string" ? bytes.charCodeAt(i) : (bytes[i] as number);
    text += byte.toString(16).padStart(2, "0");
  }
  return text;
}

/** Decodes hexadecimal digits. The caller must have validated the text. */
export function fromHex(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = Number.parseInt(text.slice(i * 2, i * 2 + 2), 16);
  return bytes;
}
