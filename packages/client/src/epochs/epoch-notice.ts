import { Reader } from "@destiny/core/wire/reader";
import { PROTOCOL_VERSION } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";

/**
 * The byte that identifies an epoch notice. The value differs from all frame kinds in `client-protocol.ts`,
 * `client-link.ts`, `client-reads.ts` and `relayed.ts` of `core/wire`.
 */
const EPOCH_NOTICE_KIND = 32;

/**
 * A longer handover is left out of a notice, because a replica writes the notice to all its connections at
 * once.
 */
const HANDOVER_BYTES_MAX = 32_768;

/**
 * A replica's message that names the replica's epoch. The replica sends one at the start of each connection,
 * and when an epoch has ended. Clients trust nothing in the notice.
 */
export interface EpochNotice {
  readonly epoch: number;
  /**
   * The handover that proves the start of the epoch, so that the client need not fetch it over another
   * connection. Empty if the replica has left the handover out.
   */
  readonly handover: Uint8Array;
}

export function encodeEpochNotice(epoch: number, handover: Uint8Array = new Uint8Array(0)): Uint8Array {
  const out = new Writer(6).u8(PROTOCOL_VERSION).u8(EPOCH_NOTICE_KIND).u32(epoch);
  return (handover.length > HANDOVER_BYTES_MAX ? out : out.raw(handover)).finish();
}

/** Decodes an epoch notice. Returns null for a frame of another kind. Throws `DecodeError`. */
export function decodeEpochNotice(frame: Uint8Array): EpochNotice | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== EPOCH_NOTICE_KIND) return null;
  const input = new Reader(frame.subarray(2));
  return { epoch: input.u32(), handover: new Uint8Array(input.raw(input.remaining)) };
}
