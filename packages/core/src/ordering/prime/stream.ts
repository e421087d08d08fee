import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { Tally } from "../reliable-broadcast.ts";
import type { BatchAck, PrimeBatch } from "./messages.ts";

/** Windows of batches that are taken: their coordinator may know of a newer checkpoint, which is up to a window ahead of ours. */
const WINDOWS = 2;

/** What a replica knows of one batch. */
export class BatchSlot {
  readonly number: SequenceNumber;
  /** The batch that this replica has acknowledged: it never acknowledges another one here. */
  acknowledged: PrimeBatch | null = null;
  /** Somebody has acknowledged another batch than we have. */
  isDisputed = false;
  #certified: Digest | null = null;
  #body: PrimeBatch | null = null;
  /** Null once they have served their purpose. */
  #acks: Tally | null = new Tally();
  #claims: Tally | null = null;

  constructor(number: SequenceNumber) {
    this.number = number;
  }

  /** The only batch that a quorum can have acknowledged, once that is known. */
  get certified(): Digest | null {
    return this.#certified;
  }

  /** The certified batch, if it is here. */
  get batch(): PrimeBatch | null {
    return this.#body;
  }

  /** Whether this replica has said so, or is known to have said so. */
  isAcknowledgedBy(replica: ReplicaId): boolean {
    return this.#acks?.has(replica) ?? false;
  }

  /** This replica's word on it, if it has one. */
  words(coordinator: ReplicaId): readonly BatchAck[] {
    const digest = this.#certified ?? this.acknowledged?.digest;
    if (digest === undefined) return [];
    return [{ coordinator, number: this.number, digest, isCertified: this.#certified !== null }];
  }

  /** A replica has acknowledged the batch with this digest: a quorum certifies it. */
  onAck(from: ReplicaId, digest: Digest, { quorum }: FaultModel): void {
    this.#compare(digest);
    if ((this.#acks?.count(from, digest) ?? 0) >= quorum) this.certify(digest);
  }

  /** A replica has seen a quorum acknowledge it: so has a correct one, if enough say so. */
  onClaim(from: ReplicaId, digest: Digest, { oneCorrect }: FaultModel): void {
    this.#compare(digest);
    if (this.#certified === null) this.#claims ??= new Tally();
    if ((this.#claims?.count(from, digest) ?? 0) >= oneCorrect) this.certify(digest);
  }

  certify(digest: Digest): void {
    this.#certified = digest;
    this.#acks = null;
    this.#claims = null;
    if (this.acknowledged?.digest === digest) this.#body = this.acknowledged;
  }

  /** The certified batch has come. */
  fill(batch: PrimeBatch): void {
    this.#body = batch;
  }

  #compare(digest: Digest): void {
    if (this.acknowledged !== null && this.acknowledged.digest !== digest) this.isDisputed = true;
  }
}

/** The numbered batches of one coordinator, as one replica holds them (prime.md 3). */
export class Stream {
  readonly coordinator: ReplicaId;
  readonly #window: number;
  readonly #slots = new Map<SequenceNumber, BatchSlot>();
  /** The slot that was asked for last: acknowledgements of one batch come in hundreds. */
  #recent: BatchSlot | undefined;
  /** Up to here a stable checkpoint covers the stream. */
  #low: SequenceNumber = 0;
  /** Up to here everything is certified and here, or executed, or void. */
  #reached: SequenceNumber = 0;

  constructor(coordinator: ReplicaId, window: number) {
    this.coordinator = coordinator;
    this.#window = window;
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

  /** The slots in use from this number on, so many at most. */
  from(first: SequenceNumber, countMax: number): readonly BatchSlot[] {
    const found: BatchSlot[] = [];
    for (let number = first; number < first + countMax; number += 1) {
      const slot = this.#slots.get(number);
      if (slot !== undefined) found.push(slot);
    }
    return found;
  }

  /** The slot, made if need be; undefined outside of the window. */
  at(number: SequenceNumber): BatchSlot | undefined {
    if (this.#recent?.number === number) return this.#recent;
    const found = this.#slots.get(number);
    this.#recent = found;
    if (found !== undefined || number <= this.#low || number > this.#low + WINDOWS * this.#window)
      return found;
    const slot = new BatchSlot(number);
    this.#slots.set(number, slot);
    return slot;
  }

  /** Goes on over batches that are certified and here. Whether it has moved. */
  advance(): boolean {
    const before = this.#reached;
    while ((this.#slots.get(this.#reached + 1)?.batch ?? null) !== null) this.#reached += 1;
    return this.#reached > before;
  }

  /** Batches up to this one have executed, or never will. */
  pass(number: SequenceNumber): void {
    this.#reached = Math.max(this.#reached, number);
    this.advance();
  }

  /** A stable checkpoint covers the stream up to here. What lies below the one before is of use to nobody. */
  cover(number: SequenceNumber): void {
    if (number <= this.#low) return;
    for (const old of this.#slots.keys()) if (old <= this.#low) this.#slots.delete(old);
    this.#recent = undefined;
    this.#low = number;
    this.pass(number);
  }
}
