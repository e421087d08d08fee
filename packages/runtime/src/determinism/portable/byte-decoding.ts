// Decodes base64 and hex as ECMAScript defines it. V8 leaves that to a library that Node updates within a major
// version, and whose handling of invalid and partial input has changed.
import { isUint8Array } from "node:util/types";

/** How many characters were read, and how many bytes were written. */
interface Progress {
  read: number;
  written: number;
}

/** Up to four digits of base64, and the position after them. */
interface Chunk {
  digits: number;
  bits: number;
  end: number;
}

/** Writes the bytes of a text into `target`, at most `room` of them. */
type Decoder = (text: string, target: Uint8Array, room: number, options?: unknown) => Progress;

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const ALPHABETS = { base64: `${LETTERS}+/`, base64url: `${LETTERS}-_` };
const WHITE_SPACE = "\t\n\f\r ";
const HEX_DIGITS = "0123456789abcdefABCDEF";
// In a realm's script, the plain name means the process's class.
const Bytes = globalThis.Uint8Array;
/** A subclass may have a `length` of its own. */
const lengthOf = Reflect.getOwnPropertyDescriptor(Object.getPrototypeOf(Bytes.prototype), "length")?.get;

const invalid = (encoding: string): Error => new SyntaxError(`the text is not valid ${encoding}`);

/** The first choice is the default. */
function choiceIn<const Choice>(options: unknown, name: string, choices: readonly Choice[]): Choice {
  if (options !== undefined && Object(options) !== options) throw new TypeError("options must be an object");
  const { [name]: given = choices[0] } = Object(options);
  if (choices.includes(given)) return given;
  throw new TypeError(`${name} must be one of ${choices.join(", ")}`);
}

function afterSpace(text: string, start: number): number {
  let at = start;
  while (at < text.length && WHITE_SPACE.includes(text.charAt(at))) at += 1;
  return at;
}

/** Whether the rest of the text is the whole padding of a chunk with so many digits. Throws if it is no part of that. */
function isPadded(text: string, start: number, digits: number): boolean {
  let signs = 0;
  for (let at = start; at < text.length; at = afterSpace(text, at + 1)) {
    signs += 1;
    if (text[at] !== "=" || digits < 2 || digits + signs > 4) throw invalid("base64");
  }
  return digits + signs === 4;
}

/** Reads up to four digits, but stops after `digitsMax`. */
function chunkAt(text: string, start: number, alphabet: string, digitsMax: number): Chunk {
  const chunk = { digits: 0, bits: 0, end: start };
  while (chunk.digits < Math.min(4, digitsMax)) {
    chunk.end = afterSpace(text, chunk.end);
    if (chunk.end === text.length || text[chunk.end] === "=") break;
    const digit = alphabet.indexOf(text.charAt(chunk.end));
    if (digit < 0) throw invalid("base64");
    chunk.bits |= digit << (18 - 6 * chunk.digits);
    chunk.digits += 1;
    chunk.end += 1;
  }
  return chunk;
}

/** Whether a last chunk with fewer than four digits is decoded. Throws if it is not valid. */
function takesLast(text: string, { digits, bits, end }: Chunk, handling: string): boolean {
  if (digits === 0 && end === text.length) return true;
  const isWhole = isPadded(text, end, digits);
  if (!isWhole && handling === "stop-before-partial") return false;
  const hasSpareBits = (bits & (0xffffff >> (8 * (digits - 1)))) !== 0;
  const isValid = handling === "strict" ? isWhole && !hasSpareBits : isWhole || end === text.length;
  if (isValid && digits >= 2) return true;
  throw invalid("base64");
}

const decodeBase64: Decoder = (text, target, room, options) => {
  const alphabet = ALPHABETS[choiceIn(options, "alphabet", ["base64", "base64url"])];
  const handling = choiceIn(options, "lastChunkHandling", ["loose", "strict", "stop-before-partial"]);
  let read = 0;
  let written = 0;
  while (written < room && read < text.length) {
    const chunk = chunkAt(text, read, alphabet, room - written + 2);
    const isLast = chunk.digits < 4;
    if (written + chunk.digits - 1 > room || (isLast && !takesLast(text, chunk, handling))) break;
    for (let byte = 0; byte < chunk.digits - 1; byte += 1) target[written++] = chunk.bits >> (16 - 8 * byte);
    read = isLast ? text.length : chunk.end;
  }
  return { read, written };
};

function hexDigitAt(text: string, at: number): number {
  const digit = HEX_DIGITS.indexOf(text.charAt(at));
  if (digit < 0) throw invalid("hex");
  return digit < 16 ? digit : digit - 6;
}

const decodeHex: Decoder = (text, target, room) => {
  if (text.length % 2 !== 0) throw invalid("hex");
  const written = Math.min(room, text.length / 2);
  for (let at = 0; at < written; at += 1)
    target[at] = 16 * hexDigitAt(text, 2 * at) + hexDigitAt(text, 2 * at + 1);
  return { read: 2 * written, written };
};

function checkedText(text: unknown): string {
  if (typeof text === "string") return text;
  throw new TypeError("the argument must be a text");
}

function decodeInto(target: unknown, decode: Decoder, text: unknown, options?: unknown): Progress {
  if (!isUint8Array(target)) throw new TypeError("the receiver must be a Uint8Array");
  return decode(checkedText(text), target, lengthOf?.call(target) as number, options);
}

function decodeAll(decode: Decoder, text: unknown, options?: unknown): Uint8Array {
  const bytes = new Bytes(checkedText(text).length);
  return bytes.slice(0, decode(text as string, bytes, Number.POSITIVE_INFINITY, options).written);
}

export const BYTE_FUNCTIONS = {
  fromBase64: (text: unknown, options?: unknown): Uint8Array => decodeAll(decodeBase64, text, options),
  fromHex: (text: unknown): Uint8Array => decodeAll(decodeHex, text),
};

export const BYTE_METHODS = {
  setFromBase64(this: unknown, text: unknown, options?: unknown): Progress {
    return decodeInto(this, decodeBase64, text, options);
  },
  setFromHex(this: unknown, text: unknown): Progress {
    return decodeInto(this, decodeHex, text);
  },
};
