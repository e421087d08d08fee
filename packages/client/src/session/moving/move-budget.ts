import type { Micros } from "@destiny/core/kernel/ids";

/** So many prompt replies pay for one move. */
const REPLIES_EACH = 4;
/** Without prompt replies, the pause between two moves doubles up to this multiple. */
const SLOWDOWN_MAX = 4;

/** The moves that a client may make. It begins with f, which take it past all faulty coordinators. */
export class MoveBudget {
  readonly #tokensMax: number;
  readonly #pause: Micros;
  #tokens: number;
  #slowdown = 1;
  #spentAt: Micros = 0;

  /** An empty budget gets one token after `pause`. */
  constructor(f: number, pause: Micros) {
    this.#tokensMax = Math.max(1, f);
    this.#tokens = this.#tokensMax;
    this.#pause = pause;
  }

  /** The time from which the client has a token. */
  get at(): Micros {
    return this.#tokens >= 1 ? 0 : this.#spentAt + this.#slowdown * this.#pause;
  }

  spend(now: Micros): void {
    if (this.#tokens >= 1) this.#tokens -= 1;
    else this.#slowdown = Math.min(2 * this.#slowdown, SLOWDOWN_MAX);
    this.#spentAt = now;
  }

  /** Called when another gate is full too. After f such gates the cluster is overloaded, and a search only adds load. */
  slowDown(): void {
    this.#slowdown = SLOWDOWN_MAX;
  }

  refund(): void {
    this.#tokens = Math.min(this.#tokens + 1, this.#tokensMax);
  }

  onPromptReply(): void {
    this.#tokens = Math.min(this.#tokens + 1 / REPLIES_EACH, this.#tokensMax);
    this.#slowdown = 1;
  }
}
