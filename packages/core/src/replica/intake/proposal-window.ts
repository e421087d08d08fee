import { LOST_MICROS, QUEUE_MICROS, StageWindow, smoothed, UNDER_WAY_MIN } from "../../kernel/flow.ts";
import type { Digest, Micros } from "../../kernel/ids.ts";
import { BATCH_BYTES_MIN, type PeerLinks } from "../../kernel/peer-links.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import type { Value } from "../../wire/value.ts";

interface ProposedBatch {
  readonly digest: Digest;
  readonly bytes: number;
  readonly at: Micros;
  /** The window's `#takenBytes` when the batch was proposed. */
  readonly takenBefore: number;
}

/**
 * Limits the bytes that a coordinator has proposed and that no quorum has taken yet. The limit is what a
 * quorum takes during the latency of idle links and its {@link QUEUE_MICROS}. Only a quorum's votes count, so a
 * slow or lying peer cannot lower the limit.
 */
export class ProposalWindow {
  readonly #clock: Pick<PeerLinks, "now">;
  readonly #batchBytesMax: number;
  /** Oldest first. */
  readonly #underWay: ProposedBatch[] = [];
  #underWayBytes = 0;
  #takenBytes = 0;
  readonly #window = new StageWindow(QUEUE_MICROS.coordinator);
  #leastLatency: Micros = Number.POSITIVE_INFINITY;
  /** Whether the last batch has waited in a queue. */
  isCongested = false;
  /** The bytes that a quorum has recently taken in a second, while batches were under way; 0 if unknown. */
  rate = 0;

  constructor(clock: Pick<PeerLinks, "now">, batchBytesMax: number) {
    this.#clock = clock;
    this.#batchBytesMax = batchBytesMax;
  }

  /** The size at which the next batch is full. */
  get batchBytes(): number {
    return Math.min(this.#batchBytesMax, this.#window.bytes / UNDER_WAY_MIN);
  }

  /** Whether a batch may be proposed now. */
  allows(queuedBytes: number): boolean {
    if (this.#underWay.length < UNDER_WAY_MIN) return true;
    return this.#underWayBytes + Math.min(queuedBytes, this.batchBytes) <= this.#window.bytes;
  }

  onProposed({ digest, bytes }: Value): void {
    this.#underWay.push({
      digest,
      bytes: bytes.length,
      at: this.#clock.now(),
      takenBefore: this.#takenBytes,
    });
    this.#underWayBytes += bytes.length;
  }

  /** A quorum has every batch that executes. */
  beforeEntry(_delivery: Delivery, proposed: Value): void {
    this.onTaken(proposed);
  }

  /** Called when a quorum has a batch. Batches that are not under way are ignored. */
  onTaken(value: Value): void {
    const batch = this.#underWay.length === 0 ? undefined : this.remove(value);
    if (batch === undefined) return;
    this.#takenBytes += batch.bytes;
    const latency = Math.max(1, this.#clock.now() - batch.at);
    const taken = this.#takenBytes - batch.takenBefore;
    this.#leastLatency = Math.min(this.#leastLatency, latency);
    // Short batches cannot have filled a queue, so the quorum may have moved farther away.
    if (taken < BATCH_BYTES_MIN)
      this.#leastLatency += Math.min(latency - this.#leastLatency, QUEUE_MICROS.coordinator) / 64;
    this.isCongested = latency > 2 * this.#leastLatency + QUEUE_MICROS.link;
    this.rate = smoothed(this.rate, (taken * 1e6) / latency);
    this.#window.resize(taken, latency, this.#leastLatency);
  }

  /** Stops counting a batch, and returns it if it was under way. */
  remove({ digest }: Pick<Value, "digest">): ProposedBatch | undefined {
    for (const [index, batch] of this.#underWay.entries()) {
      if (batch.digest !== digest) continue;
      this.#underWay.splice(index, 1);
      this.#underWayBytes -= batch.bytes;
      return batch;
    }
    return undefined;
  }

  /**
   * Stops counting the batches of this age or more. An ordering need not report every batch that a state
   * transfer has covered.
   */
  forget(age: Micros = LOST_MICROS): void {
    for (const batch of this.#underWay.filter(({ at }) => this.#clock.now() - at >= age)) this.remove(batch);
  }
}
