import assert from "node:assert/strict";
import { toHex } from "@destiny/core/wire/hex";
import { DecodeError } from "@destiny/core/wire/reader";
import type { ErrorClass, Parser } from "./parser.ts";

type Decode<Value> = (input: Uint8Array) => Value | null | undefined;
type Encode<Value> = (value: Value) => Uint8Array;
/** A valid value, or its encoding. */
type Samples<Value> = NoInfer<readonly (Value | Uint8Array)[]>;

/** A binary format of which only the decoder is checked. */
export function decoder(decode: Decode<unknown>, samples: readonly Uint8Array[]): Parser {
  return { samples, errors: [DecodeError], parse: decode };
}

/** A binary format with one valid encoding of each value: an accepted input is the encoding of its value. */
export function canonical<Value>(
  decode: Decode<Value>,
  encode: Encode<Value>,
  samples: Samples<Value>,
): Parser {
  return checkedCodec(decode, samples.map(encoderOf(encode)), (value, input) =>
    assertSameBytes(encode(value), input),
  );
}

/** A binary format with several encodings of a value: the encoder's output decodes to the same value. */
export function lenient<Value>(
  decode: Decode<Value>,
  encode: Encode<Value>,
  samples: Samples<Value>,
): Parser {
  return checkedCodec(decode, samples.map(encoderOf(encode)), (value) =>
    assert.deepEqual(decode(new Uint8Array(encode(value))), value),
  );
}

/** A format of text. */
export function textual(
  parse: (text: string) => unknown,
  errors: readonly ErrorClass[],
  samples: readonly string[],
): Parser {
  return {
    samples: samples.map((sample) => Buffer.from(sample)),
    errors,
    parse: (input) => parse(Buffer.from(input).toString()),
  };
}

/** A format in JSON, whose parser takes the parsed value. */
export function ofJson(
  parse: (json: unknown) => unknown,
  errors: readonly ErrorClass[],
  samples: readonly unknown[],
): Parser {
  const parseText = (text: string): unknown => {
    const json = jsonIn(text);
    return json === undefined ? null : parse(json);
  };
  const texts = samples.map((sample) => JSON.stringify(sample));
  return textual(parseText, errors, texts);
}

/** The value of a text by the engine's own parser; undefined if the text is not JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Cuts the input of a stream's parser into the chunks in which it arrives. The first byte is their length. */
export function chunksOf(input: Uint8Array): Buffer[] {
  const length = input[0] || input.length;
  const chunks: Buffer[] = [];
  for (let at = 1; at < input.length; at += length) chunks.push(Buffer.from(input.subarray(at, at + length)));
  return chunks;
}

/** The inputs for which {@link chunksOf} delivers these parts at once, and in small chunks. */
export function streamsOf(...parts: readonly Uint8Array[]): Uint8Array[] {
  return [0, 7].map((length) => Buffer.concat([Uint8Array.of(length), ...parts]));
}

/** Asserts that two byte strings are equal. */
export function assertSameBytes(actual: Uint8Array, expected: Uint8Array): void {
  if (Buffer.compare(actual, expected) !== 0) assert.equal(toHex(actual), toHex(expected));
}

function encoderOf<Value>(encode: Encode<Value>): (sample: Value | Uint8Array) => Uint8Array {
  return (sample) => (sample instanceof Uint8Array ? sample : new Uint8Array(encode(sample)));
}

function checkedCodec<Value>(
  decode: Decode<Value>,
  samples: readonly Uint8Array[],
  check: (value: Value, input: Uint8Array) => void,
): Parser {
  return decoder((input) => {
    const value = decode(input);
    if (value === null || value === undefined) return null;
    try {
      check(value, input);
    } catch (cause) {
      // A DecodeError of the check must not count as a refusal of the input.
      throw new Error(`an accepted input does not survive its encoding: ${cause}`, { cause });
    }
    return value;
  }, samples);
}
