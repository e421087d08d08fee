import protobuf from "protobufjs";
import { LongList } from "../long-response.ts";
import type { KeyValue, WatchEvent } from "../messages.ts";
import { messageType } from "../schema.ts";

/** The fields that lead from a transaction's response to its lists of keys. */
const NESTING_FIELDS = ["responses", "txn", "range", "delete"];
/** The wire type of a nested message. */
const WITH_LENGTH = 2;

/** Bytes, or a list with the function that encodes a page of its field. */
type Piece = Uint8Array | { readonly list: LongList; encode(kvs: readonly KeyValue[]): Uint8Array };

/** The size of keys in a `RangeResponse` or a `DeleteResponse`. Uses only the lengths of their values. */
export function encodedBytesOf(kvs: readonly KeyValue[]): number {
  const type = messageType("KeyValue");
  let bytes = 0;
  for (const kv of kvs) {
    const { length } = kv.value;
    const rest = type.encode(length === 0 ? kv : { ...kv, value: undefined }).finish();
    bytes += fieldBytesOf(rest.length + (length === 0 ? 0 : fieldBytesOf(length)));
  }
  return bytes;
}

/** The size of events in a `WatchResponse`. */
export function encodedBytesOfEvents(events: readonly WatchEvent[]): number {
  const typeBytes = [0, 1].map((type) => messageType("Event").encode({ type }).finish().length);
  let bytes = 0;
  for (const { type, kv, prevKv } of events)
    bytes += fieldBytesOf((typeBytes[type] ?? 0) + encodedBytesOf(prevKv === null ? [kv] : [kv, prevKv]));
  return bytes;
}

/** A field has a tag of one byte, its length with seven bits in each byte, and its content. */
function fieldBytesOf(length: number): number {
  return 1 + Math.ceil((32 - Math.clz32(length | 1)) / 7) + length;
}

/** Encodes the message of a `LongResponse`. gRPC needs the length before the first chunk. */
export function encodeLong(
  type: protobuf.Type,
  message: object,
): { readonly length: number; readonly chunks: AsyncIterable<Uint8Array> } {
  const pieces = piecesOf(type, message);
  return { length: lengthOf(pieces), chunks: chunksOf(pieces) };
}

/** The encoding of a message is the encodings of its fields, one after another. */
function piecesOf(type: protobuf.Type, message: object): Piece[] {
  return Object.entries(message).flatMap(([name, value]): Piece[] => {
    if (value instanceof LongList)
      return [{ list: value, encode: (kvs) => type.encode({ [name]: kvs }).finish() }];
    if (!NESTING_FIELDS.includes(name)) return [type.encode({ [name]: value }).finish()];
    const field = type.fields[name] as protobuf.Field;
    return [value].flat().flatMap((each: object) => {
      const inner = piecesOf(messageType(field.type), each);
      const tag = protobuf.Writer.create().uint32(8 * field.id + WITH_LENGTH);
      return [tag.uint32(lengthOf(inner)).finish(), ...inner];
    });
  });
}

function lengthOf(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, piece) => sum + ("list" in piece ? piece.list.encodedBytes : piece.length), 0);
}

async function* chunksOf(pieces: readonly Piece[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) {
    if ("list" in piece) for await (const kvs of piece.list.pages()) yield piece.encode(kvs);
    else if (piece.length > 0) yield piece;
  }
}
