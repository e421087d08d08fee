import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { Value } from "../../wire/value.ts";
import type { OrdererSuperior } from "../orderer.ts";
import type { Entry, OrderLimits, OrderList, Reference } from "./order-value.ts";
import { encodePart, type OrdererPart } from "./orderer-part.ts";
import { ReferenceRule } from "./reference-rule.ts";

export interface SequencerOptions {
  readonly limits: OrderLimits;
  /** A checkpoint is due after this many slots of the ordering instance. */
  readonly checkpointPeriod: number;
  /**
   * The window of a dissemination instance (D-instance). A checkpoint is also due when one D-instance has
   * executed half this many slots, because its window could otherwise fill up before the next checkpoint
   * (dqbft.md H5).
   */
  readonly disseminationWindow: number;
  /** The rest of the replica, which supplies the requests and executes them once they are ordered. */
  readonly superior: Pick<
    OrdererSuperior,
    "execute" | "assign" | "checkpoint" | "isCheckpointDue" | "awaitsCheckpoint"
  >;
}

/**
 * Executes the decided slots of the ordering instance (O-slots) in order (dqbft.md 4.4; DQBFT paper, 3.2.2).
 * Each reference in an O-slot executes one batch of a dissemination instance (D-instance), and waits until
 * that batch's slot is decided.
 */
export class Sequencer {
  readonly #options: SequencerOptions;
  readonly #decidedOrderLists = new Map<SequenceNumber, OrderList>();
  /** The decided batches that have not executed, by D-instance. Each map is allocated on first use. */
  readonly #decidedBatches: (Map<SequenceNumber, Value> | null)[];
  #rule: ReferenceRule;
  /** The last O-slot whose entries have all executed. */
  #executed: SequenceNumber = 0;
  /** The reference that blocks execution because its slot is undecided; null if there is none. */
  #blockingReference: Reference | null = null;
  /** The number of entries of the next O-slot that have executed or were skipped. */
  #entriesDone = 0;
  /** The position of the last checkpoint taken, stable or not. It is the same at all correct replicas. */
  #checkpoint: { readonly seq: SequenceNumber; readonly cut: readonly SequenceNumber[] };
  /** The most slots that one D-instance has executed since that checkpoint. */
  #advanceMax = 0;

  constructor(options: SequencerOptions) {
    this.#options = options;
    const cut = new Array<SequenceNumber>(options.limits.n).fill(0);
    this.#decidedBatches = cut.map(() => null);
    this.#rule = new ReferenceRule(options.limits, cut);
    this.#checkpoint = { seq: 0, cut };
  }

  get executed(): SequenceNumber {
    return this.#executed;
  }

  /** Last executed slot of every D-instance. */
  get cut(): readonly SequenceNumber[] {
    return this.#rule.cut;
  }

  onOrdered(seq: SequenceNumber, list: OrderList): void {
    if (seq > this.#executed) this.#decidedOrderLists.set(seq, list);
  }

  onDisseminated(instance: ReplicaId, seq: SequenceNumber, value: Value): void {
    invariant(instance < this.#options.limits.n, "only a D-instance disseminates");
    if (seq >= this.#rule.next(instance)) this.#decidedBatchesOf(instance).set(seq, value);
    if (this.#blockingReference?.instance === instance && this.#blockingReference.seq === seq)
      this.#blockingReference = null;
  }

  /** Executes as many entries as possible. Returns the reference that blocks execution, if there is one. */
  run(): Reference | null {
    if (this.#blockingReference !== null) return this.#blockingReference;
    for (;;) {
      const list = this.#decidedOrderLists.get(this.#executed + 1);
      if (list === undefined || this.#options.superior.awaitsCheckpoint?.()) return null;
      if (this.#entriesDone === 0) this.#rule.begin();
      this.#blockingReference = this.#runSlot(list);
      if (this.#blockingReference !== null) return this.#blockingReference;
      this.#decidedOrderLists.delete(this.#executed + 1);
      this.#executed += 1;
      this.#entriesDone = 0;
      this.#considerCheckpoint();
    }
  }

  /** Encodes the sequencer's part of the replicated state. Call only directly after the end of an O-slot. */
  snapshot(): Uint8Array {
    invariant(this.#entriesDone === 0, "a checkpoint is taken between slots");
    return encodePart({ executed: this.#executed, cut: this.cut });
  }

  /** Resumes from a checkpoint's state, at startup or after a state transfer. */
  restore({ executed, cut }: OrdererPart): void {
    this.#executed = executed;
    this.#rule = new ReferenceRule(this.#options.limits, cut);
    this.#checkpoint = { seq: executed, cut };
    this.#advanceMax = 0;
    this.#blockingReference = null;
    this.#entriesDone = 0;
    for (const seq of this.#decidedOrderLists.keys())
      if (seq <= executed) this.#decidedOrderLists.delete(seq);
    for (const [instance, slots] of this.#decidedBatches.entries()) {
      for (const seq of slots?.keys() ?? []) if (seq <= (cut[instance] ?? 0)) slots?.delete(seq);
    }
  }

  /**
   * Executes the remaining entries of an O-slot. Returns the first reference whose slot is undecided, at
   * which the next call continues, or null if the O-slot is finished.
   */
  #runSlot(list: OrderList): Reference | null {
    const end = Math.min(list.entries.length, this.#options.limits.entriesMax);
    while (this.#entriesDone < end) {
      const entry = list.entries[this.#entriesDone] as Entry;
      if (entry.type === "assign") this.#options.superior.assign(entry.request);
      else if (!this.#runReference(entry)) return entry;
      this.#entriesDone += 1;
    }
    return null;
  }

  #runReference(reference: Reference): boolean {
    if (reference.instance >= this.#options.limits.n) return true;
    const expected = reference.seq === this.#rule.next(reference.instance);
    const batches = this.#decidedBatchesOf(reference.instance);
    const value = expected ? batches.get(reference.seq) : undefined;
    // Checked before `admits`, which counts the reference, because a blocked reference is retried.
    if (expected && value === undefined && this.#rule.hasRoom(reference.instance)) return false;
    if (!this.#rule.admits(reference)) return true; // Skipped at every replica (dqbft.md H7, H21).
    invariant(value !== undefined, "a reference that executes must be decided");
    const seq = this.#executed + 1;
    const entry = this.#entriesDone;
    const reading = reference.reading?.request;
    this.#options.superior.execute({ seq, entry, coordinator: reference.instance, value, reading });
    this.#rule.take(reference);
    batches.delete(reference.seq);
    const advance = reference.seq - (this.#checkpoint.cut[reference.instance] ?? 0);
    this.#advanceMax = Math.max(this.#advanceMax, advance);
    return true;
  }

  #considerCheckpoint(): void {
    const { checkpointPeriod, disseminationWindow, superior } = this.#options;
    const due =
      superior.isCheckpointDue() ||
      this.#executed - this.#checkpoint.seq >= checkpointPeriod ||
      this.#advanceMax >= Math.max(1, disseminationWindow / 2);
    if (!due) return;
    this.#checkpoint = { seq: this.#executed, cut: [...this.cut] };
    this.#advanceMax = 0;
    superior.checkpoint(this.#executed, this.snapshot());
  }

  #decidedBatchesOf(instance: ReplicaId): Map<SequenceNumber, Value> {
    const made = this.#decidedBatches[instance] ?? new Map<SequenceNumber, Value>();
    this.#decidedBatches[instance] = made;
    return made;
  }
}
