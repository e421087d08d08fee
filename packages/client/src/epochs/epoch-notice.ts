import { Reader } from "@destiny/core/wire/reader";
import { PROTOCOL_VERSION } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";

/** The client protocol that also has notices of the epoch. */
export const FOLLOWING_PROTOCOL = "destiny-client/4";
/** The kind of the frame. It differs from all kinds of `client-protocol.ts`, `client-link.ts`, `client-reads.ts` and `relayed.ts`. */
const KIND = 32;

/** The frame by which a machine names its epoch: before any welcome, and when the epoch has ended. The number has no proof. */
export function encodeEpochNotice(epoch: number): Uint8Array {
  return new Writer(6).u8(PROTOCOL_VERSION).u8(KIND).u32(epoch).finish();
}

/** The epoch in a notice; null for any other frame. Throws `DecodeError`. */
export function decodeEpochNotice(frame: Uint8Array): number | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== KIND) return null;
  const input = new Reader(frame.subarray(2));
  const epoch = input.u32();
  input.end();
  return epoch;
}
