import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Value } from "../../wire/value.ts";

/**
 * This replica's undecided proposals in its own instance, at most one window of them. They are kept so that
 * the commands of a lost proposal can be proposed again (dqbft.md 4.1, H25).
 */
export class Submissions {
  readonly #values = new Map<SequenceNumber, Value>();

  add(seq: SequenceNumber, value: Value): void {
    this.#values.set(seq, value);
  }

  /** The size of the undecided proposal in a slot; 0 if there is none. */
  bytesOf(seq: SequenceNumber): number {
    return this.#values.get(seq)?.bytes.length ?? 0;
  }

  /** Records a decision. Returns this replica's proposal for the slot if a different value was decided. */
  decided(seq: SequenceNumber, value: Value): Value | null {
    const submitted = this.#values.get(seq);
    this.#values.delete(seq);
    return submitted === undefined || submitted.digest === value.digest ? null : submitted;
  }

  /**
   * Removes and returns the proposals above `maximum`, the last slot that a NewView covers. These proposals
   * are lost.
   */
  dropAbove(maximum: SequenceNumber): readonly Value[] {
    return this.#drop((seq) => seq > maximum);
  }

  /**
   * Removes and returns the proposals that a transferred state covers. Only the client table shows whether
   * they executed.
   */
  dropUpTo(low: SequenceNumber): readonly Value[] {
    return this.#drop((seq) => seq <= low);
  }

  #drop(isGone: (seq: SequenceNumber) => boolean): readonly Value[] {
    const dropped: Value[] = [];
    for (const [seq, value] of this.#values) {
      if (!isGone(seq)) continue;
      this.#values.delete(seq);
      dropped.push(value);
    }
    return dropped;
  }
}
