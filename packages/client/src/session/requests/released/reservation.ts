import type { Micros } from "@destiny/core/kernel/ids";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Timestamps } from "../timestamps.ts";

/**
 * Timestamps in one range. Every range begins at a multiple of this number, in all versions of the library.
 */
const RANGE_TICKS = 4096;
/** The requests that claim a range. Each has 8 random bits. */
export const CLAIM_COUNT = 6;
/**
 * A range is used this long at most, because the client table evicts clients whose timestamps are far behind
 * the clock.
 */
const RANGE_MICROS: Micros = 60_000_000;
const NO_OP = Uint8Array.of(OperationKind.Barrier);

/**
 * Reserves ranges of timestamps for one connection, below feature level 5. There a proof covers only the key,
 * the timestamp and the results, so no other connection with this key, past or present, may sign under a
 * timestamp that this connection uses.
 *
 * The first requests of a range are its claims: each has a random number of no-ops. Only one request executes
 * at each timestamp, and a proof covers the number of results, so only one connection sees all its claims
 * answered (docs/adr/client-sessions.md).
 */
export class Reservation {
  readonly #timestamps: Timestamps;
  readonly #randomBytes: (length: number) => Uint8Array;
  #start = 0;
  #used = RANGE_TICKS;
  #endsAt: Micros = 0;

  constructor(timestamps: Timestamps, randomBytes: (length: number) => Uint8Array) {
    this.#timestamps = timestamps;
    this.#randomBytes = randomBytes;
  }

  /** Begins a new range, and returns the operations of its claims. */
  claim(now: Micros): Uint8Array[][] {
    this.#start = this.#timestamps.takeRange(RANGE_TICKS);
    this.#used = 0;
    this.#endsAt = now + RANGE_MICROS;
    return Array.from(this.#randomBytes(CLAIM_COUNT), (count) => new Array(count + 1).fill(NO_OP));
  }

  /**
   * Whether the range has a timestamp for another request. A range serves at least one call, whatever
   * replicas report.
   */
  hasTimestamp(now: Micros): boolean {
    return this.#used <= CLAIM_COUNT || (this.#used < RANGE_TICKS && now < this.#endsAt);
  }

  next(): number {
    this.#used += 1;
    return this.#start + this.#used - 1;
  }

  /**
   * Ends the range if the key has used a later timestamp, as requests in the range could no longer execute.
   */
  pass(timestamp: number): void {
    if (timestamp >= this.#start + RANGE_TICKS) this.#endsAt = 0;
  }

  /** Gives up the range, because a claim or a request in it has failed. */
  drop(): void {
    this.#used = RANGE_TICKS;
  }
}
