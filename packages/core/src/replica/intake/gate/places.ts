import { Counts } from "../../../kernel/counts.ts";
import {
  GROWTH_MAX,
  QUEUE_MICROS,
  REPORT_MICROS,
  resized,
  UNDER_WAY_MIN,
  WINDOW_BYTES_MIN,
} from "../../../kernel/flow.ts";
import type { Digest, Micros } from "../../../kernel/ids.ts";
import { BATCH_BYTES_MIN } from "../../../kernel/peer-links.ts";
import { isUser } from "../../../wire/clients/accounts.ts";
import { REQUEST_BYTES_MAX } from "../../../wire/clients/request.ts";
import { isUserOrOrganisation } from "../../../wire/clients/user-id.ts";

/** Fewer calls would make batches whose votes cost more than their contents. */
export const PLACES_MIN = 16;
/** The limits grow to at most this multiple of what has just executed. */
const PLACES_GROWTH_MAX = 2 * GROWTH_MAX;
/**
 * The part of the limits that the permits of one user or key may take, and those of one organisation. A caller's
 * first permit may count for more bytes, so that only two long uploads share a thin link.
 */
const PERMIT_SHARES = { caller: 1 / 4, first: 1 / 2, organisation: 3 / 4 } as const;

/** Whose limits a session uses. A key without a user is its own caller and account. */
export interface Owner {
  readonly caller: Digest;
  readonly account: Digest;
}

/** The place of a request that has not arrived. Its client decides how long that takes, and has stated the size. */
export interface Permit extends Owner {
  readonly statedBytes: number;
  /** The part of the stated size that fits into the owner's share. Only this part counts. */
  readonly bytes: number;
  readonly since: Micros;
}

/** The place of a request that has arrived. */
export interface Place {
  readonly account: Digest;
  readonly bytes: number;
  readonly since: Micros;
  /** The number and the bytes of the requests that had executed by then. */
  readonly executedCount: number;
  readonly executedBytes: number;
}

/**
 * Limits the number and the bytes of a coordinator's requests to what executes within twice the least latency and
 * the gate's {@link QUEUE_MICROS}. It does not matter whether links, processors or disks take that time.
 * Only requests that have arrived are measured. Permits take places too, but no more than their owner's share.
 */
export class Places {
  /** Only this class changes the limit. */
  countMax: number = 2 * PLACES_MIN;
  #bytesMax: number = WINDOW_BYTES_MIN;
  /** Of requests, by account. */
  readonly #counts = new Counts<Digest>();
  readonly #bytes = new Counts<Digest>();
  /** Of permits, by account. */
  readonly #permits = { counts: new Counts<Digest>(), bytes: new Counts<Digest>() };
  /** Of the permits of organisations, by user. */
  readonly #userPermits = { counts: new Counts<Digest>(), bytes: new Counts<Digest>() };
  #leastLatency: Micros = QUEUE_MICROS.gate;
  /** The mean number of calls in a recent request. */
  #callsEach = 1;
  #executedCount = 0;
  #executedBytes = 0;
  /** Infinite unless a request is late and none has executed since. */
  #stalledMax = Number.POSITIVE_INFINITY;
  #resizedAt: Micros = 0;
  /** The mean time for which a request has recently held its place. */
  latency: Micros = 0;

  get count(): number {
    return this.#counts.total + this.#permits.counts.total;
  }

  get #takenBytes(): number {
    return this.#bytes.total + this.#permits.bytes.total;
  }

  /** The mean size of the requests that have a place. */
  get bytesEach(): number {
    return this.#bytes.total / Math.max(1, this.#counts.total);
  }

  /** The number of the account's requests and permits. */
  countOf(account: Digest): number {
    return this.#counts.of(account) + this.#permits.counts.of(account);
  }

  /** The number of places from which shares and queues are judged. Large bundles do not make it small. */
  get room(): number {
    return Math.max(this.countMax, PLACES_MIN);
  }

  get isFull(): boolean {
    if (this.count < UNDER_WAY_MIN) return false;
    return this.isStalled || this.count >= this.countMax || this.#takenBytes >= this.#bytesMax;
  }

  /** Whether further requests would only wait behind late ones. */
  get isStalled(): boolean {
    return this.count >= this.#stalledMax;
  }

  /** Whether the account, with a further request, would have at most half of an equal share among so many. */
  isModest(account: Digest, bytes: number, accounts: number): boolean {
    return (
      2 * accounts * (this.countOf(account) + 1) <= this.room &&
      2 * accounts * (this.#bytes.of(account) + this.#permits.bytes.of(account) + bytes) <= this.#bytesMax
    );
  }

  /** Whether the permits of a user or an account have taken its share. */
  isAtPermitLimit(holder: Digest): boolean {
    const count = this.#permitsOf(holder, "counts");
    const share = isOrganisation(holder) ? PERMIT_SHARES.organisation : PERMIT_SHARES.caller;
    return count > 0 && (count >= share * this.room || this.#bytesLeftFor(holder, share) <= 0);
  }

  #permitsOf(holder: Digest, unit: "counts" | "bytes"): number {
    return this.#permits[unit].of(holder) + this.#userPermits[unit].of(holder);
  }

  #bytesLeftFor(holder: Digest, share: number): number {
    return Math.ceil(share * this.#bytesMax) - this.#permitsOf(holder, "bytes");
  }

  permit({ caller, account }: Owner, statedBytes: number, now: Micros): Permit {
    const isFirst = this.#permitsOf(caller, "counts") === 0;
    const bytes = Math.min(
      statedBytes,
      REQUEST_BYTES_MAX,
      this.#bytesLeftFor(caller, isFirst ? PERMIT_SHARES.first : PERMIT_SHARES.caller),
      this.#bytesLeftFor(account, PERMIT_SHARES.organisation),
    );
    const permit = { caller, account, statedBytes, bytes, since: now };
    this.#countPermit(permit, 1);
    return permit;
  }

  endPermit(permit: Permit): void {
    this.#countPermit(permit, -1);
  }

  #countPermit({ caller, account, bytes }: Permit, sign: 1 | -1): void {
    this.#permits.counts.add(account, sign);
    this.#permits.bytes.add(account, sign * bytes);
    if (caller === account) return;
    this.#userPermits.counts.add(caller, sign);
    this.#userPermits.bytes.add(caller, sign * bytes);
  }

  take(account: Digest, bytes: number, now: Micros): Place {
    this.#counts.add(account, 1);
    this.#bytes.add(account, bytes);
    return {
      account,
      bytes,
      since: now,
      executedCount: this.#executedCount,
      executedBytes: this.#executedBytes,
    };
  }

  free({ account, bytes }: Place): void {
    this.#counts.add(account, -1);
    this.#bytes.add(account, -bytes);
  }

  /** Resizes the limits by what has executed while this request held its place. */
  onExecuted(place: Place, now: Micros, calls = 1): void {
    this.#callsEach += (calls - this.#callsEach) / PLACES_MIN;
    const latency = Math.max(1, now - place.since);
    this.#stalledMax = Number.POSITIVE_INFINITY;
    this.#resizedAt = now;
    this.latency += (latency - this.latency) / PLACES_MIN;
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    this.#executedCount += 1;
    this.#executedBytes += place.bytes;
    const factor = this.#target / latency;
    this.#setLimits(
      resized(this.countMax, this.#executedCount - place.executedCount, factor, PLACES_GROWTH_MAX),
      resized(this.#bytesMax, this.#executedBytes - place.executedBytes, factor, PLACES_GROWTH_MAX),
    );
  }

  #setLimits(count: number, bytes: number): void {
    this.countMax = Math.max(this.#countMin, count);
    this.#bytesMax = Math.max(BATCH_BYTES_MIN, bytes);
  }

  /**
   * Halves the limits if a request is late while none executes. One further place is then free, whose request shows
   * whether the cluster is still late.
   */
  onPending(since: Micros, now: Micros): void {
    if (now - Math.max(since, this.#resizedAt) < this.#target) return;
    this.#stalledMax = this.count + 1;
    this.#resizedAt = now;
    this.#setLimits(Math.min(this.countMax, this.count) / 2, Math.min(this.#bytesMax, this.#takenBytes) / 2);
  }

  /** Called when only permits hold places. No execution could then end a stall. */
  onNonePending(): void {
    this.#stalledMax = Number.POSITIVE_INFINITY;
  }

  get #countMin(): number {
    return Math.max(UNDER_WAY_MIN, PLACES_MIN / this.#callsEach);
  }

  get #target(): Micros {
    return 2 * this.#leastLatency + QUEUE_MICROS.gate;
  }

  /**
   * Makes up for a permit that somebody has waited for while requests left half of the limits free. Neither the
   * permits of many accounts nor distant clients can thus keep the cluster idle.
   */
  addSpare(bytes: number, held: Micros): void {
    if (2 * this.#counts.total >= this.countMax || 2 * this.#bytes.total >= this.#bytesMax) return;
    const spare = GROWTH_MAX * Math.min(1, held / REPORT_MICROS);
    this.countMax += spare;
    this.#bytesMax += spare * bytes;
  }
}

const isOrganisation = (holder: Digest): boolean => isUserOrOrganisation(holder) && !isUser(holder);
