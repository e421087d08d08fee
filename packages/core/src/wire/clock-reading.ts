import { Reader } from "./reader.ts";
import type { Request } from "./request.ts";
import { Writer } from "./writer.ts";

/** First byte of a reading. It differs from the first bytes of all other operations. */
const READING = 3;
const READING_BYTES = 13;

/**
 * The time on one replica's clock, for one round of the agreed time. The replica sends it as a request under
 * its host key.
 */
export interface ClockReading {
  readonly round: number;
  /** Milliseconds since 1970. */
  readonly clock: number;
}

/** Encodes a reading as an operation. */
export function encodeReading({ round, clock }: ClockReading): Uint8Array {
  return new Writer(READING_BYTES).u8(READING).u48(round).u48(clock).finish();
}

/** The reading that is a request's only operation; null for any other request. */
export function readingOf({ operations }: Request): ClockReading | null {
  const operation = operations[0];
  if (operation?.[0] !== READING || operation.length !== READING_BYTES || operations.length !== 1)
    return null;
  const input = new Reader(operation.subarray(1));
  return { round: input.u48(), clock: input.u48() };
}
