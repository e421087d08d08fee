import type { ReplicaId } from "../../../kernel/ids.ts";

/**
 * The most unfinished answers to one peer. A correct peer waits for two, and has given up on its earlier
 * requests.
 */
export const PENDING_ANSWERS_MAX = 8;

/**
 * An answer whose data is read in slices. Each call of `next` reads one slice, and the last call sends the
 * answer.
 */
export type Answering = Iterator<void, void>;

/** The unfinished answers to peers that fetch a state. Commands execute between their slices. */
export class PendingAnswers {
  readonly #later: () => void;
  /** Oldest first. */
  readonly #answers: { readonly to: ReplicaId; readonly slices: Answering }[] = [];

  /** `later` must arrange a call of {@link proceed} in a later event. */
  constructor(later: () => void) {
    this.#later = later;
  }

  /** Reads the first slice of an answer at once, so that a short answer never waits. */
  start(to: ReplicaId, slices: Answering): void {
    if (slices.next().done === true) return;
    const earlier = this.#answers.filter((answer) => answer.to === to);
    const dropped = earlier.at(-PENDING_ANSWERS_MAX);
    if (dropped !== undefined) this.#answers.splice(this.#answers.indexOf(dropped), 1);
    this.#answers.push({ to, slices });
    this.#later();
  }

  /** Reads one slice of the oldest answer. */
  proceed(): void {
    if (this.#answers[0]?.slices.next().done === true) this.#answers.shift();
    if (this.#answers.length > 0) this.#later();
  }
}
