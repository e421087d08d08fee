import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { type Anchor, readAnchor } from "@destiny/core/wire/peers/anchor";
import { Reader } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

/** Encodes the replicated state of an orderer with one log: the last executed slot. */
export function encodePart(executed: SequenceNumber): Uint8Array {
  return new Writer(6).u48(executed).finish();
}

/** Decodes the result of {@link encodePart}. Throws {@link DecodeError}. */
export function decodePart(part: Uint8Array): SequenceNumber {
  const input = new Reader(part);
  const executed = input.u48();
  input.end();
  return executed;
}

/** The last slot that a stable checkpoint (the anchor) covers; null if the anchor is invalid. */
export function lowIn(anchor: Anchor, hash: Hash): SequenceNumber | null {
  return readAnchor(anchor, hash, decodePart);
}
