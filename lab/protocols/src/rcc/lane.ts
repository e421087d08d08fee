import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Value } from "@destiny/core/wire/value";
import { fillerOf, matters } from "./contribution.ts";

/** Number of a round, from 1. */
export type Round = number;

interface KnownSlot {
  readonly value: Value;
  readonly decided: boolean;
}

/** The end of a gapless prefix of slots. */
interface PrefixEnd {
  /** The first slot after the prefix, and (`round`) the first round that this slot covers. */
  seq: SequenceNumber;
  round: Round;
  /** The last round of the prefix that has anything to execute; 0 if there is none. */
  goal: Round;
}

/**
 * The unexecuted slots of one RCC instance, and the rounds that they cover. A batch covers one round and a
 * filler may cover many, so a slot's round is known only when the values of all earlier slots are (rcc.md 3).
 */
export class Lane {
  /** The next slot to execute, and its round. */
  #seq: SequenceNumber = 1;
  #round: Round = 1;
  readonly #slots = new Map<SequenceNumber, KnownSlot>();
  readonly #acceptedPrefix: PrefixEnd = { seq: 1, round: 1, goal: 0 };
  readonly #decidedPrefix: PrefixEnd = { seq: 1, round: 1, goal: 0 };

  /** The last slot executed. */
  get cut(): SequenceNumber {
    return this.#seq - 1;
  }

  /** The round of the next slot to execute. */
  get round(): Round {
    return this.#round;
  }

  /** The value of the next slot to execute; null until that slot is decided. */
  get next(): Value | null {
    const known = this.#slots.get(this.#seq);
    return known?.decided === true ? known.value : null;
  }

  /** The end of the prefix of proposed or decided slots. {@link decided} counts only decided slots. */
  get accepted(): Readonly<PrefixEnd> {
    return this.#acceptedPrefix;
  }

  get decided(): Readonly<PrefixEnd> {
    return this.#decidedPrefix;
  }

  /** Records a proposal of the instance's current view. */
  accept(seq: SequenceNumber, value: Value): void {
    const known = this.#slots.get(seq);
    if (seq < this.#seq || known?.decided === true || known?.value.digest === value.digest) return;
    this.#storeSlot(seq, value, false);
  }

  decide(seq: SequenceNumber, value: Value): void {
    if (seq < this.#seq || this.#slots.get(seq)?.decided === true) return;
    this.#storeSlot(seq, value, true);
    this.#extendPrefix(this.#decidedPrefix, true);
  }

  /** Discards the undecided proposals when the instance enters a view. */
  reopen(): void {
    for (const [seq, { decided }] of this.#slots) if (!decided) this.#slots.delete(seq);
    this.#resetPrefix(this.#acceptedPrefix);
    this.#extendPrefix(this.#acceptedPrefix, false);
  }

  /** Advances past the next slot, which is being executed. */
  pass(): void {
    this.#round += roundsOf(
      present(this.#slots.get(this.#seq), "a slot that executes must be decided").value,
    );
    this.#slots.delete(this.#seq);
    this.#seq += 1;
  }

  /** Resumes from a checkpoint that covers the slots up to `cut`. The next slot begins at `round`. */
  restart(cut: SequenceNumber, round: Round): void {
    for (const seq of this.#slots.keys()) if (seq <= cut) this.#slots.delete(seq);
    this.#seq = cut + 1;
    this.#round = round;
    for (const front of [this.#acceptedPrefix, this.#decidedPrefix]) {
      this.#resetPrefix(front);
      this.#extendPrefix(front, front === this.#decidedPrefix);
    }
  }

  /** Values that are proposed or decided and not executed. */
  *values(): Iterable<Value> {
    for (const { value } of this.#slots.values()) yield value;
  }

  #storeSlot(seq: SequenceNumber, value: Value, decided: boolean): void {
    const before = this.#slots.get(seq);
    this.#slots.set(seq, { value, decided });
    if (before !== undefined && before.value.digest !== value.digest) this.#resetPrefix(this.#acceptedPrefix);
    this.#extendPrefix(this.#acceptedPrefix, false);
  }

  #resetPrefix(front: PrefixEnd): void {
    front.seq = this.#seq;
    front.round = this.#round;
    front.goal = 0;
  }

  #extendPrefix(front: PrefixEnd, decided: boolean): void {
    for (;;) {
      const known = this.#slots.get(front.seq);
      if (known === undefined || (decided && !known.decided)) return;
      if (matters(known.value)) front.goal = front.round;
      front.seq += 1;
      front.round += roundsOf(known.value);
    }
  }
}

/** How many rounds the slot with this value covers. */
function roundsOf(value: Value): number {
  return fillerOf(value)?.rounds ?? 1;
}
