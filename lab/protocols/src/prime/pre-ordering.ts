import type { Port } from "@destiny/core/effects/port";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { isValidWithMoves } from "@destiny/core/ordering/batch-validity";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import type { Numbers } from "./eligibility.ts";
import { type BatchAck, PrimeAcks, type PrimeBatch } from "./messages.ts";
import { type BatchSlot, SlotFactory, Stream } from "./stream.ts";

/** Number of slots of each coordinator that are cached for counting acknowledgements. */
const CACHED = 8;

export interface PreOrderingOptions extends Pick<OrdererContext, "hash" | "self" | "faults" | "observer"> {
  /**
   * One port per coordinator. Each coordinator's batches are logged in a separate instance, because the log
   * holds only one record per instance, kind and number.
   */
  readonly ports: readonly Port[];
  readonly port: Port;
  /** Size of each coordinator's window of batch numbers. */
  readonly window: number;
}

/**
 * Receives and acknowledges the batches of all coordinators. A quorum of acknowledgements certifies a batch:
 * no other batch can be certified under the same coordinator and number (prime.md 3).
 */
export class PreOrdering {
  readonly streams: readonly Stream[];
  readonly #options: PreOrderingOptions;
  /** This replica's acknowledgements that have not been broadcast yet. */
  #unsent: BatchAck[] = [];
  #hasMoved = false;
  /**
   * Cache of the slots that were acknowledged last: hundreds of acknowledgements may arrive for one batch.
   */
  readonly #cache: (BatchSlot | undefined)[];

  constructor(options: PreOrderingOptions) {
    this.#options = options;
    const { faults, window } = options;
    const factory = new SlotFactory(faults);
    this.#cache = new Array<BatchSlot | undefined>(faults.n * CACHED).fill(undefined);
    this.streams = Array.from(
      { length: faults.n },
      (_, coordinator) => new Stream(coordinator, window, factory),
    );
  }

  /** By coordinator: the number up to which all its batches are certified and held here. */
  get reached(): Numbers {
    return this.streams.map(({ reached }) => reached);
  }

  get hasUnsentAcks(): boolean {
    return this.#unsent.length > 0;
  }

  /** Whether {@link reached} may have grown since the last call. */
  takeMoved(): boolean {
    const hasMoved = this.#hasMoved;
    this.#hasMoved = false;
    return hasMoved;
  }

  /** Makes the next {@link takeMoved} return true, so that a new summary is considered. */
  touch(): void {
    this.#hasMoved = true;
  }

  /** Registers one of this replica's own batches, which the caller has already logged. */
  begin(batch: PrimeBatch): void {
    this.#acknowledge(batch);
  }

  /** Handles a batch sent by its coordinator or in answer to a pull. Returns the misbehaviour, if any. */
  onBatch(from: ReplicaId, batch: PrimeBatch): Misbehaviour | null {
    const slot = this.streams[batch.coordinator]?.at(batch.number);
    if (slot === undefined) return null;
    if (slot.certified === batch.digest) this.#fill(slot, batch);
    else if (from === batch.coordinator) return this.#onFresh(slot, batch);
    return null;
  }

  /** Counts acknowledgements. Returns whether {@link reached} advanced for any coordinator. */
  onAcks(from: ReplicaId, { acks }: PrimeAcks): boolean {
    const { faults } = this.#options;
    let isNew = false;
    for (const { coordinator, number, digest, isCertified } of acks) {
      const slot = this.#cachedSlot(coordinator, number);
      if (slot === undefined || slot.certified !== null) continue;
      if (isCertified) slot.onClaim(from, digest, faults);
      // A claim replaces its sender's acknowledgement, which the quorum may need (prime.md 7).
      slot.onAck(from, digest, faults);
      if (slot.certified !== null) isNew = this.#advance(coordinator) || isNew;
    }
    return isNew;
  }

  sendAcks(): void {
    if (this.#unsent.length > 0) this.#options.port.broadcast(new PrimeAcks(this.#unsent));
    this.#unsent = [];
  }

  /** Restores a batch from the log. `isCertified` is true if this replica's last summary covers the batch. */
  recover(batch: PrimeBatch, isCertified: boolean): void {
    const slot = this.streams[batch.coordinator]?.at(batch.number);
    if (slot === undefined) return;
    this.#acknowledge(batch);
    if (isCertified) slot.certify(batch.digest);
  }

  /** Called once all batches in the log have been recovered. */
  resume(): void {
    for (const stream of this.streams) this.#advance(stream.coordinator);
    this.#hasMoved = true;
  }

  /** Records that the batches up to `numbers` have executed or were skipped. */
  pass(numbers: Numbers): void {
    for (const [coordinator, number] of numbers.entries()) this.streams[coordinator]?.pass(number);
    this.#hasMoved = true;
  }

  /** Records that a stable checkpoint covers the batches up to `numbers`. */
  cover(numbers: Numbers): void {
    for (const [coordinator, number] of numbers.entries()) this.streams[coordinator]?.cover(number);
    this.#cache.fill(undefined);
  }

  #cachedSlot(coordinator: ReplicaId, number: SequenceNumber): BatchSlot | undefined {
    if (coordinator >= this.streams.length) return undefined;
    const place = (number % CACHED) * this.streams.length + coordinator;
    if (this.#cache[place]?.number !== number) this.#cache[place] = this.streams[coordinator]?.at(number);
    return this.#cache[place];
  }

  #onFresh(slot: BatchSlot, batch: PrimeBatch): Misbehaviour | null {
    const { coordinator } = batch;
    if (slot.acknowledged !== null || slot.certified !== null) {
      // The coordinator has missed this replica's acknowledgement, or has forgotten an earlier batch.
      this.#options.port.send(coordinator, new PrimeAcks(slot.ownAcks(coordinator)));
      return slot.acknowledged?.digest === batch.digest ? null : Misbehaviour.Equivocation;
    }
    if (!isValidWithMoves(batch, this.#options.hash)) return Misbehaviour.BadValue;
    this.#options.ports[coordinator]?.persist(batch.number, batch);
    this.#acknowledge(batch);
    return null;
  }

  /**
   * Acknowledges a batch. The caller must have logged the batch, so that this replica acknowledges no other
   * batch with the same number after a restart.
   */
  #acknowledge(batch: PrimeBatch): void {
    const { self, faults, observer } = this.#options;
    const { coordinator, number, digest } = batch;
    const slot = this.streams[coordinator]?.at(number);
    if (slot === undefined) return;
    slot.acknowledged = batch;
    // Sending a batch counts as the coordinator's acknowledgement.
    slot.onAck(coordinator, digest, faults);
    if (slot.certified === null) slot.onAck(self, digest, faults);
    if (coordinator !== self) this.#unsent.push({ coordinator, number, digest, isCertified: false });
    observer?.onStage("proposed", coordinator, number);
    this.#advance(coordinator);
  }

  /** Stores the certified batch. In the log it replaces any other batch acknowledged under this number. */
  #fill(slot: BatchSlot, batch: PrimeBatch): void {
    if (slot.batch !== null) return;
    this.#options.ports[batch.coordinator]?.persist(batch.number, batch);
    slot.fill(batch);
    this.#advance(batch.coordinator);
  }

  #advance(coordinator: ReplicaId): boolean {
    const stream = this.streams[coordinator];
    const before = stream?.reached ?? 0;
    if (stream?.advance() !== true) return false;
    for (let number = before + 1; number <= stream.reached; number += 1) {
      this.#options.observer?.onStage("disseminated", coordinator, number);
    }
    this.#hasMoved = true;
    return true;
  }
}
