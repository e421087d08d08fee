import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { Tallies } from "@destiny/core/ordering/tallies";
import type { BatchAck, PrimeBatch } from "./messages.ts";

/**
 * Number of windows above the low watermark in which batches are accepted. The coordinator may know a stable
 * checkpoint that is up to one window ahead of this replica's.
 */
export const WINDOWS = 2;

/** Number of slots whose acknowledgements are counted in one table. */
const SLOTS_PER_TABLE = 16;

/** A replica's state for one batch number of one coordinator. */
export class BatchSlot {
  readonly number: SequenceNumber;
  /** The batch that this replica acknowledged. It never acknowledges another batch with this number. */
  acknowledged: PrimeBatch | null = null;
  /** Whether a peer has vouched for a different batch than the one that this replica acknowledged. */
  isDisputed = false;
  #certified: Digest | null = null;
  #body: PrimeBatch | null = null;
  /** The table whose ballot `#ballot` counts the acknowledgements; null once the batch is certified. */
  #acks: Tallies | null;
  readonly #ballot: number;
  #claims: Tallies | null = null;

  constructor(number: SequenceNumber, acks: Tallies, ballot: number) {
    this.number = number;
    this.#acks = acks;
    this.#ballot = ballot;
  }

  /** Digest of the batch that a quorum acknowledged; null until known. At most one such batch exists. */
  get certified(): Digest | null {
    return this.#certified;
  }

  /** The certified batch; null until this replica holds it. */
  get batch(): PrimeBatch | null {
    return this.#body;
  }

  /** Whether an acknowledgement from `replica` was counted. Always false once the batch is certified. */
  isAcknowledgedBy(replica: ReplicaId): boolean {
    return this.#acks?.has(this.#ballot, replica) ?? false;
  }

  /** This replica's acknowledgement of the certified digest, or else of the batch it accepted, if any. */
  ownAcks(coordinator: ReplicaId): readonly BatchAck[] {
    const digest = this.#certified ?? this.acknowledged?.digest;
    if (digest === undefined) return [];
    return [{ coordinator, number: this.number, digest, isCertified: this.#certified !== null }];
  }

  /** Counts an acknowledgement. A quorum of acknowledgements of one digest certifies the batch. */
  onAck(from: ReplicaId, digest: Digest, { quorum }: FaultModel): void {
    this.#compare(digest);
    if ((this.#acks?.count(this.#ballot, from, digest) ?? 0) >= quorum) this.certify(digest);
  }

  /**
   * Counts a peer's claim that the batch is certified. f + 1 equal claims certify the batch here, because one
   * of them is from a correct replica.
   */
  onClaim(from: ReplicaId, digest: Digest, { n, oneCorrect }: FaultModel): void {
    this.#compare(digest);
    if (this.#certified === null) this.#claims ??= new Tallies(n, 1);
    if ((this.#claims?.count(0, from, digest) ?? 0) >= oneCorrect) this.certify(digest);
  }

  certify(digest: Digest): void {
    this.#certified = digest;
    this.#acks = null;
    this.#claims = null;
    if (this.acknowledged?.digest === digest) this.#body = this.acknowledged;
  }

  /** Stores the body of the certified batch. */
  fill(batch: PrimeBatch): void {
    this.#body = batch;
  }

  #compare(digest: Digest): void {
    if (this.acknowledged !== null && this.acknowledged.digest !== digest) this.isDisputed = true;
  }
}

/**
 * Creates the slots of all streams. Slots that are created one after another share a table of votes, because
 * one message usually acknowledges batches of about the same age.
 */
export class SlotFactory {
  readonly #n: number;
  #table: Tallies | null = null;
  #used = 0;

  constructor({ n }: FaultModel) {
    this.#n = n;
  }

  create(number: SequenceNumber): BatchSlot {
    if (this.#table === null || this.#used === SLOTS_PER_TABLE) {
      this.#table = new Tallies(this.#n, SLOTS_PER_TABLE);
      this.#used = 0;
    }
    this.#used += 1;
    return new BatchSlot(number, this.#table, this.#used - 1);
  }
}

/** The numbered batches of one coordinator, as one replica holds them (prime.md 3). */
export class Stream {
  readonly coordinator: ReplicaId;
  readonly #window: number;
  readonly #slots = new Map<SequenceNumber, BatchSlot>();
  readonly #factory: SlotFactory;
  /** The last batch number that a stable checkpoint covers. */
  #low: SequenceNumber = 0;
  /** Every batch up to this number is certified and held here, or has executed, or was skipped. */
  #reached: SequenceNumber = 0;

  constructor(coordinator: ReplicaId, window: number, factory: SlotFactory) {
    this.coordinator = coordinator;
    this.#window = window;
    this.#factory = factory;
  }

  get low(): SequenceNumber {
    return this.#low;
  }

  get reached(): SequenceNumber {
    return this.#reached;
  }

  find(number: SequenceNumber): BatchSlot | undefined {
    return this.#slots.get(number);
  }

  /** The existing slots among the `countMax` numbers that start at `first`. */
  from(first: SequenceNumber, countMax: number): readonly BatchSlot[] {
    const found: BatchSlot[] = [];
    for (let number = first; number < first + countMax; number += 1) {
      const slot = this.#slots.get(number);
      if (slot !== undefined) found.push(slot);
    }
    return found;
  }

  /** Returns the slot, creating it if needed; undefined if it does not exist and is outside the window. */
  at(number: SequenceNumber): BatchSlot | undefined {
    const found = this.#slots.get(number);
    if (found !== undefined || number <= this.#low || number > this.#low + WINDOWS * this.#window)
      return found;
    const slot = this.#factory.create(number);
    this.#slots.set(number, slot);
    return slot;
  }

  /** Advances `reached` over consecutive certified batches held here. Returns whether it advanced. */
  advance(): boolean {
    const before = this.#reached;
    while ((this.#slots.get(this.#reached + 1)?.batch ?? null) !== null) this.#reached += 1;
    return this.#reached > before;
  }

  /** Records that all batches up to `number` have executed or were skipped. */
  pass(number: SequenceNumber): void {
    this.#reached = Math.max(this.#reached, number);
    this.advance();
  }

  /**
   * Moves the low watermark to `number`, which a new stable checkpoint covers. Deletes only the slots below
   * the previous low watermark, so that lagging peers can still pull the newer ones.
   */
  cover(number: SequenceNumber): void {
    if (number <= this.#low) return;
    for (const old of this.#slots.keys()) if (old <= this.#low) this.#slots.delete(old);
    this.#low = number;
    this.pass(number);
  }
}
