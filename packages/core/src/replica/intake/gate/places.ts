import { Counts } from "../../../kernel/counts.ts";
import { GROWTH_MAX, QUEUE_MICROS, UNDER_WAY_MIN, WINDOW_BYTES_MIN } from "../../../kernel/flow.ts";
import type { Digest, Micros } from "../../../kernel/ids.ts";
import { BATCH_BYTES_MIN } from "../../../kernel/peer-links.ts";

/** Fewer calls would make batches whose votes cost more than their contents. */
const PLACES_MIN = 16;

/** The place of a permit or of a request. */
export interface Place {
  readonly account: Digest;
  readonly bytes: number;
  readonly since: Micros;
  /** The places and bytes that were taken at that time, this place included. */
  readonly countThen: number;
  readonly bytesThen: number;
  /** The number of requests that had executed by then. */
  readonly executedThen: number;
}

/**
 * Limits the number and the bytes of a coordinator's requests to what executes within twice the least latency and
 * the gate's {@link QUEUE_MICROS}. It does not matter whether links, processors or disks take that time.
 */
export class Places {
  /** Only this class changes the limit. */
  countMax: number = 2 * PLACES_MIN;
  #bytesMax: number = WINDOW_BYTES_MIN;
  readonly #counts = new Counts<Digest>();
  readonly #bytes = new Counts<Digest>();
  #leastLatency: Micros = QUEUE_MICROS.gate;
  /** The mean number of calls in a recent request. */
  #callsEach = 1;
  #executed = 0;
  /** Infinite unless a request is late and none has executed since. */
  #stalledMax = Number.POSITIVE_INFINITY;
  #resizedAt: Micros = 0;
  /** The mean time for which a request has recently held its place. */
  latency: Micros = 0;

  get count(): number {
    return this.#counts.total;
  }

  /** The number of places from which shares and queues are judged. Large bundles do not make it small. */
  get room(): number {
    return Math.max(this.countMax, PLACES_MIN);
  }

  get isFull(): boolean {
    if (this.count < UNDER_WAY_MIN) return false;
    return this.isStalled || this.count >= this.countMax || this.#bytes.total >= this.#bytesMax;
  }

  /** Whether further requests would only wait behind late ones. */
  get isStalled(): boolean {
    return this.count >= this.#stalledMax;
  }

  /** Whether the account, with a further request, would have at most half of an equal share among so many. */
  isModest(account: Digest, bytes: number, accounts: number): boolean {
    return (
      2 * accounts * (this.#counts.of(account) + 1) <= this.room &&
      2 * accounts * (this.#bytes.of(account) + bytes) <= this.#bytesMax
    );
  }

  take(account: Digest, bytes: number, now: Micros): Place {
    this.#counts.add(account, 1);
    this.#bytes.add(account, bytes);
    return {
      account,
      bytes,
      since: now,
      countThen: this.count,
      bytesThen: this.#bytes.total,
      executedThen: this.#executed,
    };
  }

  free({ account, bytes }: Place): void {
    this.#counts.add(account, -1);
    this.#bytes.add(account, -bytes);
  }

  /** Scales the load that an executed request has met, so that its latency would have been the target. */
  onExecuted({ since, countThen, bytesThen, executedThen }: Place, now: Micros, calls = 1): void {
    this.#callsEach += (calls - this.#callsEach) / PLACES_MIN;
    const latency = Math.max(1, now - since);
    this.#stalledMax = Number.POSITIVE_INFINITY;
    this.#resizedAt = now;
    this.latency += (latency - this.latency) / PLACES_MIN;
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    const exact = this.#target / latency;
    // One late request may be due to a pause of a process.
    const factor = Math.min(Math.max(exact, 0.5), 2 * GROWTH_MAX);
    this.#executed += 1;
    // A request that has overtaken others, such as those of an account in debt, shows no room for their load.
    const scale = factor < 1 ? factor : factor * Math.min(1, (this.#executed - executedThen) / countThen);
    const choose = factor >= 1 ? Math.max : Math.min;
    this.countMax = Math.max(this.#countMin, choose(this.countMax, scale * countThen));
    this.#bytesMax = Math.max(BATCH_BYTES_MIN, choose(this.#bytesMax, scale * bytesThen));
  }

  /**
   * Halves the limits if a request is late while none executes. One further place is then free, whose request shows
   * whether the cluster is late or only an account in debt.
   */
  onPending({ since }: Place, now: Micros): void {
    if (now - Math.max(since, this.#resizedAt) < this.#target) return;
    this.#stalledMax = this.count + 1;
    this.#resizedAt = now;
    this.countMax = Math.max(this.#countMin, Math.min(this.countMax, this.count) / 2);
    this.#bytesMax = Math.max(BATCH_BYTES_MIN, Math.min(this.#bytesMax, this.#bytes.total) / 2);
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

  /** Makes up for permits that others have waited for and nobody has used, so that these cannot block the gate. */
  addSpare({ bytes }: Place, held: number, usedBytes: number): void {
    // A client that moves here asks once for its whole pipeline, whose first request uses only a part of the permit.
    if (PLACES_MIN * usedBytes < bytes) this.countMax += GROWTH_MAX * held;
    this.#bytesMax += GROWTH_MAX * held * (bytes - usedBytes);
  }
}
