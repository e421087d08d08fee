import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";

/** The most bytes of records in one page: 1 MiB. */
export const PAGE_BYTES_MAX = 1_048_576;

/**
 * A place in the history: `offset` bytes into the records of a slot. The end of a slot is offset 0 of the
 * next slot.
 */
export interface Position {
  readonly slot: SequenceNumber;
  readonly offset: number;
}

/** The beginning of the history. Slot 0 holds the genesis. */
export const START: Position = { slot: 0, offset: 0 };

/** The place after the genesis. */
export const FIRST_SLOT: Position = { slot: 1, offset: 0 };

/** A question about the history: which bytes lie from `from` to before `to`? */
export interface Span {
  readonly from: Position;
  readonly to: Position;
}

/**
 * What a follower asks: the next page from a position, or an empty page at the end of what the replica has
 * executed.
 */
export type LogRequest = Position | "end";

/** Below 0 if `a` comes before `b`, above 0 if after. */
export function comparePositions(a: Position, b: Position): number {
  return a.slot - b.slot || a.offset - b.offset;
}

/** The last slot of which a span has bytes. */
export function lastSlotIn({ to }: Span): SequenceNumber {
  return to.offset === 0 ? to.slot - 1 : to.slot;
}

/** Writes a position in 10 bytes. */
export function writePosition({ slot, offset }: Position, out: Writer): Writer {
  return out.u48(slot).u32(offset);
}

/** Reads a position. Throws `DecodeError`. */
export function readPosition(input: Reader): Position {
  return { slot: input.u48(), offset: input.u32() };
}

/**
 * Encodes a span as the question of a certified read. Replicas sign the question together with its answer.
 */
export function encodeSpan({ from, to }: Span): Uint8Array {
  return writePosition(to, writePosition(from, new Writer(20))).finish();
}

/** The inverse of {@link encodeSpan}. Throws `DecodeError`. */
export function decodeSpan(question: Uint8Array): Span {
  const input = new Reader(question);
  const span = { from: readPosition(input), to: readPosition(input) };
  input.end();
  return span;
}

/** Encodes a follower's request: a position, or no bytes for "end". */
export function encodeRequest(request: LogRequest): Uint8Array {
  return request === "end" ? new Uint8Array(0) : writePosition(request, new Writer(10)).finish();
}

/** The inverse of {@link encodeRequest}. Throws `DecodeError`. */
export function decodeRequest(request: Uint8Array): LogRequest {
  if (request.length === 0) return "end";
  const input = new Reader(request);
  const position = readPosition(input);
  input.end();
  return position;
}
