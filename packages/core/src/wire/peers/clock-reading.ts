import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { Control } from "../clients/control-operations.ts";
import type { Request } from "../clients/request.ts";
import { Reader } from "../reader.ts";
import { Writer } from "../writer.ts";

const READING_BYTES = 13;
const WITH_ELAPSED_BYTES = 19;

/**
 * The time on one replica's clock, for one round of the agreed time. The replica sends it as a request under
 * its host key.
 */
export interface ClockReading {
  readonly round: number;
  /** Milliseconds since 1970. */
  readonly clock: number;
  /** The replica's elapsed time. Absent if it is the clock minus the agreed offset. */
  readonly elapsed?: number | undefined;
  /**
   * Reports that the replica's disk has these attachments. In {@link DISK_ROUND}, `clock`
   * then means nothing.
   */
  readonly held?: readonly Digest[] | undefined;
}

/**
 * The rounds of the agreed time begin at 1. A reading of this round is a report on the
 * replica's disk, and its `clock` is the size of state for which that disk has room (docs/design.md#the-quota).
 */
export const DISK_ROUND = 0;

/** The most attachments in one report. */
export const HELD_IDS_MAX = 256;

/** Encodes a reading as an operation. */
export function encodeReading({ round, clock, elapsed, held = [] }: ClockReading): Uint8Array {
  const out = new Writer(WITH_ELAPSED_BYTES).u8(Control.Reading).u48(round).u48(clock);
  return (elapsed === undefined ? out : out.u48(elapsed)).digests(held).finish();
}

/** The reading that is a request's only operation; null for any other request. */
export function readingOf({ soleOperation: operation }: Request): ClockReading | null {
  if (operation?.[0] !== Control.Reading) return null;
  const ids = Math.floor(operation.length / DIGEST_BYTES);
  const rest = operation.length % DIGEST_BYTES;
  if (ids > HELD_IDS_MAX || (rest !== READING_BYTES && rest !== WITH_ELAPSED_BYTES)) return null;
  const input = new Reader(operation.subarray(1));
  const time = { round: input.u48(), clock: input.u48() };
  const reading = rest === READING_BYTES ? time : { ...time, elapsed: input.u48() };
  if (ids === 0) return reading;
  return { ...reading, held: Array.from({ length: ids }, () => input.digest()) };
}
