import type { InstanceId, SequenceNumber } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { OrderLimits, OrderList } from "./order-value.ts";
import type { OrdererPart } from "./orderer-part.ts";
import { ReferenceRule } from "./reference-rule.ts";

const NO_INSTANCES: readonly InstanceId[] = [];

interface Slot {
  readonly list: OrderList;
  readonly decided: boolean;
}

/**
 * Predicts which slots of the dissemination instances (D-instances) the log of the ordering instance will
 * execute, by applying the execution rule ahead of execution. There are two predictions. That from the
 * accepted O-slots (slots of the ordering instance) tells the primary which references to propose next. That
 * from the decided O-slots tells which slots the D-instances must decide (`simNext` and `simDec` in dqbft.md
 * 3).
 */
export class OrderLog {
  readonly #limits: OrderLimits;
  /**
   * The accepted or decided O-slots above the decided prefix. The ordering instance's window bounds their
   * number.
   */
  readonly #slots = new Map<SequenceNumber, Slot>();
  #acceptedReferences: ReferenceRule;
  #acceptedSeq: SequenceNumber = 0;
  #decidedReferences: ReferenceRule;
  #decidedSeq: SequenceNumber = 0;
  /** D-instances for which `next` or `owed` may have changed since the last `takeMoved`. */
  readonly #changedInstances = new Set<InstanceId>();

  constructor(limits: OrderLimits) {
    this.#limits = limits;
    const cut = new Array<SequenceNumber>(limits.n).fill(0);
    this.#acceptedReferences = new ReferenceRule(limits, cut);
    this.#decidedReferences = new ReferenceRule(limits, cut);
  }

  /** Every O-slot up to this one is accepted or decided here. */
  get accepted(): SequenceNumber {
    return this.#acceptedSeq;
  }

  /** Every O-slot up to this one is decided here. */
  get decided(): SequenceNumber {
    return this.#decidedSeq;
  }

  /** The last slot of each D-instance that the accepted O-slots will execute. */
  get acceptedCut(): readonly SequenceNumber[] {
    return this.#acceptedReferences.cut;
  }

  /** The next slot of a D-instance to be ordered: the first that the accepted O-slots will not execute. */
  next(instance: InstanceId): SequenceNumber {
    return this.#acceptedReferences.next(instance);
  }

  /**
   * The last slot of a D-instance that the decided O-slots will execute. The D-instance must eventually
   * decide all slots up to this one.
   */
  owed(instance: InstanceId): SequenceNumber {
    return this.#decidedReferences.next(instance) - 1;
  }

  /**
   * The D-instances whose {@link next} or {@link owed} may have changed since the last call of this method.
   */
  takeMoved(): readonly InstanceId[] {
    if (this.#changedInstances.size === 0) return NO_INSTANCES;
    const moved = [...this.#changedInstances];
    this.#changedInstances.clear();
    return moved;
  }

  /** Records an accepted proposal of the ordering instance's current view. */
  accept(seq: SequenceNumber, list: OrderList): void {
    if (seq <= this.#decidedSeq || this.#slots.get(seq)?.decided === true) return;
    this.#slots.set(seq, { list, decided: false });
    this.#foldAccepted();
  }

  /** Records a decided O-slot, replacing any value accepted there. */
  decide(seq: SequenceNumber, list: OrderList): void {
    if (seq <= this.#decidedSeq) return;
    const overwritten = seq <= this.#acceptedSeq && this.#slots.get(seq)?.list !== list;
    this.#slots.set(seq, { list, decided: true });
    if (overwritten) this.#recomputeAccepted();
    else if (seq > this.#acceptedSeq) this.#foldAccepted();
    this.#foldDecided();
  }

  /**
   * Discards the undecided proposals when the ordering instance enters a view. Those that the new view
   * proposes again are accepted again (dqbft.md 6).
   */
  reopen(): void {
    for (const [seq, { decided }] of this.#slots) if (!decided) this.#slots.delete(seq);
    this.#recomputeAccepted();
  }

  /** The accepted or decided O-values above the decided prefix. */
  get pending(): Iterable<OrderList> {
    return [...this.#slots.values()].map(({ list }) => list);
  }

  /** Resumes from a saved or transferred state, unless the decided prefix already reaches that far. */
  restore({ executed, cut }: OrdererPart): void {
    if (executed <= this.#decidedSeq) return;
    this.#decidedSeq = executed;
    this.#decidedReferences = new ReferenceRule(this.#limits, cut);
    for (const seq of this.#slots.keys()) if (seq <= executed) this.#slots.delete(seq);
    this.#recomputeAccepted();
    this.#foldDecided();
  }

  #recomputeAccepted(): void {
    for (let instance = 0; instance < this.#limits.n; instance += 1) this.#changedInstances.add(instance);
    this.#acceptedReferences = this.#decidedReferences.copy();
    this.#acceptedSeq = this.#decidedSeq;
    this.#foldAccepted();
  }

  #foldAccepted(): void {
    for (;;) {
      const slot = this.#slots.get(this.#acceptedSeq + 1);
      if (slot === undefined) return;
      this.#acceptedSeq += 1;
      this.#applyList(this.#acceptedReferences, slot.list);
    }
  }

  #foldDecided(): void {
    for (;;) {
      const slot = this.#slots.get(this.#decidedSeq + 1);
      if (slot?.decided !== true) return;
      this.#decidedSeq += 1;
      invariant(this.#decidedSeq <= this.#acceptedSeq, "the accepted prefix contains the decided one");
      this.#applyList(this.#decidedReferences, slot.list);
      this.#slots.delete(this.#decidedSeq);
    }
  }

  #applyList(rule: ReferenceRule, list: OrderList): void {
    rule.fold(list);
    for (const entry of list.entries) {
      if (entry.type === "reference" && entry.instance < this.#limits.n)
        this.#changedInstances.add(entry.instance);
    }
  }
}
