import { OperationKind } from "../service/interface/operation.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../service/storage/entries.ts";
import { DecodeError, Reader } from "../wire/reader.ts";
import { checkUtf8 } from "../wire/utf8.ts";
import { Writer } from "../wire/writer.ts";
import { checkedValue, encodeKey } from "./requests.ts";

/** The first byte of a plain put, get or delete. Every version of the store knows these three operations. */
export const PlainTag = { Put: 1, Get: 2, Delete: 3 } as const;

/** A decoded operation. Keys stay in UTF-8, because decoding them would double the cost of an operation. */
export type PlainOperation =
  | { readonly tag: typeof PlainTag.Put; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly tag: typeof PlainTag.Get | typeof PlainTag.Delete; readonly key: Uint8Array };

/**
 * Encodes a put. Like the other encoders, throws `MalformedOperation` if a size limit is exceeded or
 * the key has a lone surrogate.
 */
export function encodePut(key: string, value: Uint8Array): Uint8Array {
  return writeTagAndKey(PlainTag.Put, key, 4 + checkedValue(value).length)
    .bytes(value)
    .finish();
}

/**
 * Encodes a put as a whole operation, like `encodeOperation` around {@link encodePut}, with one copy of the
 * value.
 */
export function encodePutCommand(key: string, value: Uint8Array): Uint8Array {
  const { length } = checkedValue(value);
  const name = encodeKey(key);
  const out = new Writer(10 + name.length + length).u8(OperationKind.Command).u8(PlainTag.Put);
  return out.bytes(name).bytes(value).finish();
}

/** Asks for a key's value. */
export function encodeGet(key: string): Uint8Array {
  return writeTagAndKey(PlainTag.Get, key, 0).finish();
}

/** Removes a key. */
export function encodeDelete(key: string): Uint8Array {
  return writeTagAndKey(PlainTag.Delete, key, 0).finish();
}

/** The result of a put or a delete: whether the key existed before. Throws {@link DecodeError}. */
export function decodeExisted(result: Uint8Array): boolean {
  const input = new Reader(result);
  const existed = input.flag();
  input.end();
  return existed;
}

/** The result of a get: a view of the value, or undefined if the key has none. Throws {@link DecodeError}. */
export function decodeValue(result: Uint8Array): Uint8Array | undefined {
  const input = new Reader(result);
  if (input.flag()) return input.raw(input.remaining);
  input.end();
  return undefined;
}

const EXISTED = Uint8Array.of(1);
const WAS_ABSENT = Uint8Array.of(0);

/** The result of a put or a delete. All calls share two arrays, which the caller must not change. */
export function encodeExisted(existed: boolean): Uint8Array {
  return existed ? EXISTED : WAS_ABSENT;
}

export function encodeValue(value: Uint8Array | undefined): Uint8Array {
  if (value === undefined) return Uint8Array.of(0);
  const result = new Uint8Array(1 + value.length);
  result[0] = 1;
  result.set(value, 1);
  return result;
}

/** Decodes a plain put, get or delete. Throws {@link DecodeError}. */
export function decodePlain(bytes: Uint8Array): PlainOperation {
  const input = new Reader(bytes);
  const operation = readOperation(input);
  input.end();
  return operation;
}

function writeTagAndKey(tag: number, key: string, more: number): Writer {
  const bytes = encodeKey(key);
  return new Writer(5 + bytes.length + more).u8(tag).bytes(bytes);
}

function readOperation(input: Reader): PlainOperation {
  const tag = input.u8();
  const key = input.bytes(KEY_BYTES_MAX);
  checkUtf8(key);
  switch (tag) {
    case PlainTag.Put:
      return { tag, key, value: input.bytes(VALUE_BYTES_MAX) };
    case PlainTag.Get:
    case PlainTag.Delete:
      return { tag, key };
    default:
      throw new DecodeError("an unknown operation");
  }
}
