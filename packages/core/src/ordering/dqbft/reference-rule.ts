import type { InstanceId, SequenceNumber } from "../../kernel/ids.ts";
import { violated } from "../../kernel/invariant.ts";
import type { OrderLimits, OrderList, Reference } from "./order-value.ts";

/**
 * The rule that says which references execute. A reference to a dissemination instance (D-instance) executes
 * if it names that instance's next slot, and is among the first `referencesPerInstanceMax` references to that
 * instance in its O-slot (slot of the ordering instance). All others are skipped (dqbft.md 4.4, H7, H21).
 * Execution and its prediction in `OrderLog` both use this class.
 */
export class ReferenceRule {
  readonly #limits: OrderLimits;
  /**
   * For each D-instance, the slot of the last reference that was taken. Only this class changes the array.
   */
  readonly cut: readonly SequenceNumber[];
  readonly #lastReferencedSlots: SequenceNumber[];
  readonly #referenceCounts: number[];

  constructor(limits: OrderLimits, cut: readonly SequenceNumber[]) {
    this.#limits = limits;
    this.#lastReferencedSlots = [...cut];
    this.cut = this.#lastReferencedSlots;
    this.#referenceCounts = cut.map(() => 0);
  }

  next(instance: InstanceId): SequenceNumber {
    return (this.#lastReferencedSlots[instance] ?? violated("the D-instance must exist in this cluster")) + 1;
  }

  copy(): ReferenceRule {
    return new ReferenceRule(this.#limits, this.#lastReferencedSlots);
  }

  /** Starts the next O-slot. */
  begin(): void {
    this.#referenceCounts.fill(0);
  }

  /** Whether the present O-slot may still take a reference of this D-instance. */
  hasRoom(instance: InstanceId): boolean {
    return (this.#referenceCounts[instance] ?? 0) < this.#limits.referencesPerInstanceMax;
  }

  /**
   * Whether this reference of the current O-slot executes. The reference counts towards
   * `referencesPerInstanceMax` even if it is skipped.
   */
  admits(reference: Reference): boolean {
    const taken = this.#referenceCounts[reference.instance];
    if (taken === undefined) return false; // A D-instance that does not exist (dqbft.md H12).
    const hadRoom = this.hasRoom(reference.instance);
    this.#referenceCounts[reference.instance] = taken + 1;
    return hadRoom && reference.seq - 1 === this.cut[reference.instance];
  }

  /** Records that a reference which {@link admits} accepted has been taken. */
  take(reference: Reference): void {
    this.#lastReferencedSlots[reference.instance] = reference.seq;
  }

  /** Applies the rule to all entries of one O-slot. */
  fold(list: OrderList): void {
    this.begin();
    for (const entry of list.entries.slice(0, this.#limits.entriesMax)) {
      if (entry.type === "reference" && this.admits(entry)) this.take(entry);
    }
  }
}
