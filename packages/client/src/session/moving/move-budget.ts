import type { Micros } from "@destiny/core/kernel/ids";
import { TokenBucket } from "@destiny/core/kernel/token-bucket";

/** So many prompt replies pay for one move. */
const REPLIES_EACH = 4;
/** Without prompt replies, the pause between two moves doubles up to this multiple. */
const SLOWDOWN_MAX = 4;

/** The moves that a client may make. It begins with f, which take it past all faulty coordinators. */
export class MoveBudget {
  readonly #moves: TokenBucket;
  readonly #pause: Micros;
  #slowdown = 1;
  #spentAt: Micros = 0;

  /** An empty budget gets one token after `pause`. */
  constructor(f: number, pause: Micros) {
    this.#moves = new TokenBucket(Math.max(1, f));
    this.#pause = pause;
  }

  /** The time from which the client has a token. */
  get at(): Micros {
    return this.#moves.tokens >= 1 ? 0 : this.#spentAt + this.#slowdown * this.#pause;
  }

  spend(now: Micros): void {
    if (this.#moves.tokens >= 1) this.#moves.spend(1);
    else this.#slowdown = Math.min(2 * this.#slowdown, SLOWDOWN_MAX);
    this.#spentAt = now;
  }

  /** Called when another replica has no credit either. After f such replicas the cluster is overloaded, and a search only adds load. */
  slowDown(): void {
    this.#slowdown = SLOWDOWN_MAX;
  }

  refund(): void {
    this.#moves.refill(1);
  }

  onPromptReply(): void {
    this.#moves.refill(1 / REPLIES_EACH);
    this.#slowdown = 1;
  }
}
