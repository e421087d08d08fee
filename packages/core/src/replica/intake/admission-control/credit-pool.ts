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
export const CREDITS_MIN = 16;
/** The limits grow to at most this multiple of what has just executed. */
const CREDITS_GROWTH_MAX = 2 * GROWTH_MAX;
/**
 * The part of the limits that the unspent credits of one user or key may take, and those of one organisation. A caller's
 * first credit may count for more bytes, so that only two long uploads share a thin link.
 */
const UNSPENT_QUOTAS = { caller: 1 / 4, first: 1 / 2, organisation: 3 / 4 } as const;

/** Whose limits a session uses. A key without a user is its own caller and account. */
export interface Owner {
  readonly caller: Digest;
  readonly account: Digest;
}

/** A credit that is granted and unspent: its request has not arrived. Its client decides how long that takes, and has stated the size. */
export interface Credit extends Owner {
  readonly statedBytes: number;
  /** The part of the stated size that fits into the owner's quota. Only this part counts. */
  readonly bytes: number;
  readonly since: Micros;
}

/** A credit that a request holds from its arrival until it executes. */
export interface SpentCredit {
  readonly account: Digest;
  readonly bytes: number;
  readonly since: Micros;
  /** The number and the bytes of the requests that had executed by then. */
  readonly executedCount: number;
  readonly executedBytes: number;
}

/**
 * Limits the number and the bytes of a coordinator's requests to what executes within twice the least latency and
 * admission control's {@link QUEUE_MICROS}. It does not matter whether links, processors or disks take that time.
 * Only requests that have arrived are measured. Unspent credits count too, but for no more than their owner's quota.
 */
export class CreditPool {
  /** Only this class changes the limit. */
  countMax: number = 2 * CREDITS_MIN;
  #bytesMax: number = WINDOW_BYTES_MIN;
  /** Of requests, by account. */
  readonly #counts = new Counts<Digest>();
  readonly #bytes = new Counts<Digest>();
  /** Of unspent credits, by account. */
  readonly #unspent = { counts: new Counts<Digest>(), bytes: new Counts<Digest>() };
  /** Of the unspent credits of organisations, by user. */
  readonly #userUnspent = { counts: new Counts<Digest>(), bytes: new Counts<Digest>() };
  #leastLatency: Micros = QUEUE_MICROS.admission;
  /** The mean number of calls in a recent request. */
  #callsEach = 1;
  #executedCount = 0;
  #executedBytes = 0;
  /** Infinite unless a request is late and none has executed since. */
  #stalledMax = Number.POSITIVE_INFINITY;
  #resizedAt: Micros = 0;
  /** The mean time for which a request has recently held its credit. */
  latency: Micros = 0;

  get count(): number {
    return this.#counts.total + this.#unspent.counts.total;
  }

  get #takenBytes(): number {
    return this.#bytes.total + this.#unspent.bytes.total;
  }

  /** The mean size of the requests that have a credit. */
  get bytesEach(): number {
    return this.#bytes.total / Math.max(1, this.#counts.total);
  }

  /** The number of the account's credits, spent or not. */
  countOf(account: Digest): number {
    return this.#counts.of(account) + this.#unspent.counts.of(account);
  }

  /** The number of credits from which quotas and queues are judged. Large bundles do not make it small. */
  get room(): number {
    return Math.max(this.countMax, CREDITS_MIN);
  }

  get isFull(): boolean {
    if (this.count < UNDER_WAY_MIN) return false;
    return this.isStalled || this.count >= this.countMax || this.#takenBytes >= this.#bytesMax;
  }

  /** Whether further requests would only wait behind late ones. */
  get isStalled(): boolean {
    return this.count >= this.#stalledMax;
  }

  /** Whether the account, with a further request, would have at most half of an equal quota among so many. */
  isModest(account: Digest, bytes: number, accounts: number): boolean {
    return (
      2 * accounts * (this.countOf(account) + 1) <= this.room &&
      2 * accounts * (this.#bytes.of(account) + this.#unspent.bytes.of(account) + bytes) <= this.#bytesMax
    );
  }

  /** Whether the unspent credits of a user or an account have taken its quota. */
  isAtCreditLimit(holder: Digest): boolean {
    const count = this.#unspentOf(holder, "counts");
    const quota = isOrganisation(holder) ? UNSPENT_QUOTAS.organisation : UNSPENT_QUOTAS.caller;
    return count > 0 && (count >= quota * this.room || this.#bytesLeftFor(holder, quota) <= 0);
  }

  #unspentOf(holder: Digest, unit: "counts" | "bytes"): number {
    return this.#unspent[unit].of(holder) + this.#userUnspent[unit].of(holder);
  }

  #bytesLeftFor(holder: Digest, quota: number): number {
    return Math.ceil(quota * this.#bytesMax) - this.#unspentOf(holder, "bytes");
  }

  grant({ caller, account }: Owner, statedBytes: number, now: Micros): Credit {
    const isFirst = this.#unspentOf(caller, "counts") === 0;
    const bytes = Math.min(
      statedBytes,
      REQUEST_BYTES_MAX,
      this.#bytesLeftFor(caller, isFirst ? UNSPENT_QUOTAS.first : UNSPENT_QUOTAS.caller),
      this.#bytesLeftFor(account, UNSPENT_QUOTAS.organisation),
    );
    const credit = { caller, account, statedBytes, bytes, since: now };
    this.#countCredit(credit, 1);
    return credit;
  }

  endCredit(credit: Credit): void {
    this.#countCredit(credit, -1);
  }

  #countCredit({ caller, account, bytes }: Credit, sign: 1 | -1): void {
    this.#unspent.counts.add(account, sign);
    this.#unspent.bytes.add(account, sign * bytes);
    if (caller === account) return;
    this.#userUnspent.counts.add(caller, sign);
    this.#userUnspent.bytes.add(caller, sign * bytes);
  }

  spend(account: Digest, bytes: number, now: Micros): SpentCredit {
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

  free({ account, bytes }: SpentCredit): void {
    this.#counts.add(account, -1);
    this.#bytes.add(account, -bytes);
  }

  /** Resizes the limits by what has executed while this request held its credit. */
  onExecuted(spent: SpentCredit, now: Micros, calls = 1): void {
    this.#callsEach += (calls - this.#callsEach) / CREDITS_MIN;
    const latency = Math.max(1, now - spent.since);
    this.#stalledMax = Number.POSITIVE_INFINITY;
    this.#resizedAt = now;
    this.latency += (latency - this.latency) / CREDITS_MIN;
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    this.#executedCount += 1;
    this.#executedBytes += spent.bytes;
    const factor = this.#target / latency;
    this.#setLimits(
      resized(this.countMax, this.#executedCount - spent.executedCount, factor, CREDITS_GROWTH_MAX),
      resized(this.#bytesMax, this.#executedBytes - spent.executedBytes, factor, CREDITS_GROWTH_MAX),
    );
  }

  #setLimits(count: number, bytes: number): void {
    this.countMax = Math.max(this.#countMin, count);
    this.#bytesMax = Math.max(BATCH_BYTES_MIN, bytes);
  }

  /**
   * Halves the limits if a request is late while none executes. One further credit is then free, whose request shows
   * whether the cluster is still late.
   */
  onPending(since: Micros, now: Micros): void {
    if (now - Math.max(since, this.#resizedAt) < this.#target) return;
    this.#stalledMax = this.count + 1;
    this.#resizedAt = now;
    this.#setLimits(Math.min(this.countMax, this.count) / 2, Math.min(this.#bytesMax, this.#takenBytes) / 2);
  }

  /** Called when all credits that are out are unspent. No execution could then end a stall. */
  onNonePending(): void {
    this.#stalledMax = Number.POSITIVE_INFINITY;
  }

  get #countMin(): number {
    return Math.max(UNDER_WAY_MIN, CREDITS_MIN / this.#callsEach);
  }

  get #target(): Micros {
    return 2 * this.#leastLatency + QUEUE_MICROS.admission;
  }

  /**
   * Makes up for a credit that somebody has waited for while requests left half of the limits free. Neither the
   * credits of many accounts nor distant clients can thus keep the cluster idle.
   */
  addSpare(bytes: number, held: Micros): void {
    if (2 * this.#counts.total >= this.countMax || 2 * this.#bytes.total >= this.#bytesMax) return;
    const spare = GROWTH_MAX * Math.min(1, held / REPORT_MICROS);
    this.countMax += spare;
    this.#bytesMax += spare * bytes;
  }
}

const isOrganisation = (holder: Digest): boolean => isUserOrOrganisation(holder) && !isUser(holder);
