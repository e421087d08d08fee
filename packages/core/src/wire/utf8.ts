import { invariant } from "../kernel/invariant.ts";
import { pooledBytes } from "./pooled-bytes.ts";
import { DecodeError } from "./reader.ts";

// The platform's codecs are deterministic, but the core's types have only the language.
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array;
  encodeInto(text: string, bytes: Uint8Array): { read: number; written: number };
};
declare const TextDecoder: new (
  encoding: "utf-8",
  options: { fatal: boolean; ignoreBOM: true },
) => { decode(bytes: Uint8Array): string };

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const REPLACING_DECODER = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });
/** Up to these lengths, a loop over ASCII is faster than a call of the platform. */
const SHORT = { encoded: 32, decoded: 12 };
/** Copying from this buffer costs less than the buffer that `encode` makes for each text. */
const SCRATCH = new Uint8Array(12_288);
const { charCodeAt, isWellFormed: hasNoLoneSurrogate } = String.prototype as string & {
  isWellFormed(): boolean;
};

/** Whether the text can be encoded in UTF-8, which means that it has no lone surrogates. */
export function isWellFormed(text: string): boolean {
  return hasNoLoneSurrogate.call(text);
}

/**
 * Encodes well-formed text in UTF-8. Lone surrogates are not replaced, because two different texts would then
 * get the same bytes.
 */
export function encodeUtf8(text: string): Uint8Array {
  // V8 has many kinds of string. Once it has seen several here, each lookup of a member of `text` is slow.
  const { length } = text;
  if (length > SHORT.encoded) return encodeLong(text);
  const ascii = new Uint8Array(length);
  for (let i = 0; i < length; i += 1) {
    const unit = charCodeAt.call(text, i);
    if (unit > 0x7f) return encodeLong(text);
    ascii[i] = unit;
  }
  return ascii;
}

/** Writes a well-formed text to the start of `bytes`, and returns its size; -1 if the text does not fit. */
export function writeUtf8(text: string, bytes: Uint8Array): number {
  const { length } = text;
  if (length > bytes.length) return -1;
  if (length <= SHORT.encoded) {
    let all = 0;
    for (let i = 0; i < length; i += 1) {
      const unit = charCodeAt.call(text, i);
      bytes[i] = unit;
      all |= unit;
    }
    if (all <= 0x7f) return length;
  }
  const { read, written } = ENCODER.encodeInto(text, bytes);
  invariant(written === read || isWellFormed(text), "only well-formed text is encoded");
  return read === length ? written : -1;
}

/** As {@link encodeUtf8}, into {@link pooledBytes}. */
export function pooledUtf8(text: string): Uint8Array {
  const length = writeUtf8(text, SCRATCH);
  if (length < 0) return encodeLong(text);
  const bytes = pooledBytes(length);
  bytes.set(SCRATCH.subarray(0, length));
  return bytes;
}

/** The size of a well-formed text in UTF-8. */
export function utf8Length(text: string): number {
  const length = writeUtf8(text, SCRATCH);
  return length < 0 ? ENCODER.encode(text).length : length;
}

/** Whether the UTF-8 of a well-formed text is longer than this. */
export function exceedsBytes(text: string, bytes: number): boolean {
  return 3 * text.length > bytes && utf8Length(text) > bytes;
}

function encodeLong(text: string): Uint8Array {
  const { length } = text;
  const bytes =
    3 * length > SCRATCH.length
      ? ENCODER.encode(text)
      : SCRATCH.slice(0, ENCODER.encodeInto(text, SCRATCH).written);
  invariant(bytes.length === length || isWellFormed(text), "only well-formed text is encoded");
  return bytes;
}

/** Throws {@link DecodeError} unless the bytes are valid UTF-8. */
export function checkUtf8(bytes: Uint8Array): void {
  if (!isAscii(bytes)) decodeLong(bytes);
}

/** Whether the bytes are valid UTF-8. */
export function isUtf8(bytes: Uint8Array): boolean {
  if (isAscii(bytes)) return true;
  // An exception for each binary key would cost more than this round trip.
  const again = ENCODER.encode(REPLACING_DECODER.decode(bytes));
  return again.length === bytes.length && again.every((byte, at) => byte === bytes[at]);
}

function isAscii(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i += 1) if ((bytes[i] as number) > 0x7f) return false;
  return true;
}

/** Decodes UTF-8. Throws {@link DecodeError} on invalid input, including overlong encodings. */
export function decodeUtf8(bytes: Uint8Array): string {
  if (bytes.length > SHORT.decoded) return decodeLong(bytes);
  let text = "";
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = bytes[i] as number;
    if (byte > 0x7f) return decodeLong(bytes);
    text += String.fromCharCode(byte);
  }
  return text;
}

function decodeLong(bytes: Uint8Array): string {
  try {
    return DECODER.decode(bytes);
  } catch (error) {
    // The platform's messages differ between its versions.
    throw isUtf8(bytes) ? error : new DecodeError("text that is not UTF-8");
  }
}
