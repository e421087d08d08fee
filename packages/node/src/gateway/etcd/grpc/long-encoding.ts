import protobuf from "protobufjs";
import { LongList } from "../long-response.ts";
import type { KeyValue } from "../messages.ts";
import { messageType } from "../schema.ts";

/** The fields that lead from a transaction's response to its ranges. */
const NESTING_FIELDS = ["responses", "txn", "range"];
/** The wire type of a nested message. */
const WITH_LENGTH = 2;

type Piece = Uint8Array | LongList;

/** Encodes keys as a part of a `RangeResponse`. */
export function encodeKeyValues(kvs: readonly KeyValue[]): Uint8Array {
  return messageType("RangeResponse").encode({ kvs }).finish();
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
    if (value instanceof LongList) return [value];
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
  return pieces.reduce(
    (sum, piece) => sum + (piece instanceof LongList ? piece.encodedBytes : piece.length),
    0,
  );
}

async function* chunksOf(pieces: readonly Piece[]): AsyncGenerator<Uint8Array> {
  for (const piece of pieces) {
    if (piece instanceof LongList) for await (const kvs of piece.pages()) yield encodeKeyValues(kvs);
    else if (piece.length > 0) yield piece;
  }
}
