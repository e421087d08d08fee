import type { Call } from "./ledger.ts";

/** Service must be normal this many seconds after the trigger, plus the time that its backlog needs. */
export const RECOVERY_SECONDS = 15;
/** Service is normal if this share of the calls that begin in a window get prompt answers. */
const PROMPT_FRACTION = 0.9;
const WINDOW_SECONDS = 5;
/** A recovery counts once it has lasted this long. */
const STEADY_SECONDS = 8;

interface Terms {
  /** When the trigger has ended. */
  readonly calmed: number;
  /** The longest latency of a prompt answer. */
  readonly prompt: number;
  /** The calls per second that the capacity leaves beside the base load. */
  readonly spare: number;
}

/** The oracle that demands normal service soon after a trigger. Times are in seconds. */
export class Recovery {
  readonly #calls: readonly Call[];
  readonly #terms: Terms;

  constructor(calls: readonly Call[], terms: Terms) {
    this.#calls = calls;
    this.#terms = terms;
  }

  /** The time that the cluster has. Only calls that do execute count as its backlog. */
  get allowed(): number {
    const { calmed, spare } = this.#terms;
    const backlog = this.#calls.filter(
      ({ began, executed }) => began < calmed && executed >= calmed && executed < Infinity,
    );
    return RECOVERY_SECONDS + Math.ceil(backlog.length / spare);
  }

  /** The time from the trigger's end until service became steadily normal; null if it has not by `now`. */
  took(now: number): number | null {
    const { calmed, prompt } = this.#terms;
    const judged = Math.floor(now - prompt - calmed);
    let first = judged - WINDOW_SECONDS + 1;
    while (first > 0 && this.#isNormal(calmed + first - 1)) first -= 1;
    return first >= 0 && judged - first >= STEADY_SECONDS ? first : null;
  }

  #isNormal(from: number): boolean {
    const begun = this.#calls.filter(({ began }) => began >= from && began < from + WINDOW_SECONDS);
    const prompt = begun.filter(
      ({ outcome, began, ended }) => outcome === "answered" && ended - began <= this.#terms.prompt,
    );
    return prompt.length >= PROMPT_FRACTION * begun.length;
  }
}
