import { Reader } from "@destiny/core/wire/reader";
import { PROTOCOL_VERSION } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";

/** The client protocol that also has notices of the epoch. */
export const FOLLOWING_PROTOCOL = "destiny-client/4";
/** The kind of the frame. It differs from all kinds of `client-protocol.ts`, `client-link.ts`, `client-reads.ts` and `relayed.ts`. */
const KIND = 32;

/** A longer handover is left out of a notice, because a replica writes the notice to all its connections at once. */
const HANDOVER_BYTES_MAX = 32_768;

/** A machine names its epoch before any welcome, and when an epoch has ended. Nothing in the notice is trusted. */
export interface EpochNotice {
  readonly epoch: number;
  /** The handover that begins the epoch, which saves the client a connection; or no bytes. */
  readonly handover: Uint8Array;
}

export function encodeEpochNotice(epoch: number, handover: Uint8Array = new Uint8Array(0)): Uint8Array {
  const out = new Writer(6).u8(PROTOCOL_VERSION).u8(KIND).u32(epoch);
  return (handover.length > HANDOVER_BYTES_MAX ? out : out.raw(handover)).finish();
}

/** Null for any other frame. Throws `DecodeError`. */
export function decodeEpochNotice(frame: Uint8Array): EpochNotice | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== KIND) return null;
  const input = new Reader(frame.subarray(2));
  return { epoch: input.u32(), handover: new Uint8Array(input.raw(input.remaining)) };
}
