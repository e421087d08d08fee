import { ClosedError } from "../client-errors.ts";
import type { Subscriber } from "./audience.ts";

const DONE = { done: true, value: undefined } as const;

type News<Outcomes> = { readonly outcomes: Outcomes } | { readonly error: unknown };

interface LiveStreamOptions<T, Outcomes> {
  subscribe(subscriber: Subscriber<Outcomes>): () => void;
  /** Makes an item of the outcomes. If it throws, the stream ends with that error. */
  present(outcomes: Outcomes): T;
  /** Converts the error with which the stream ends. */
  readonly explain?: (error: unknown) => unknown;
  readonly signal?: AbortSignal | undefined;
}

/**
 * A live query as an iterator, which subscribes at its first `next`. A slow consumer gets only the newest
 * outcome. The stream ends without an error by `return`, by the signal, and when the client closes.
 */
export class LiveStream<T, Outcomes> implements AsyncIterableIterator<T> {
  readonly #options: LiveStreamOptions<T, Outcomes>;
  readonly #waiting: (() => void)[] = [];
  #unsubscribe: (() => void) | undefined;
  #newest: News<Outcomes> | undefined;
  #hasEnded = false;

  constructor(options: LiveStreamOptions<T, Outcomes>) {
    this.#options = options;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    if (this.#hasEnded || this.#options.signal?.aborted === true) return DONE;
    try {
      this.#unsubscribe ??= this.#subscribe();
      while (this.#newest === undefined && !this.#hasEnded)
        await new Promise<void>((resolve) => this.#waiting.push(resolve));
      const newest = this.#newest;
      this.#newest = undefined;
      if (newest === undefined) return DONE;
      if ("error" in newest) throw newest.error;
      return { done: false, value: this.#options.present(newest.outcomes) };
    } catch (error) {
      this.#end();
      if (error instanceof ClosedError) return DONE;
      throw this.#options.explain?.(error) ?? error;
    }
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.#end();
    return DONE;
  }

  #subscribe(): () => void {
    this.#options.signal?.addEventListener("abort", this.#end);
    return this.#options.subscribe({
      next: (outcomes) => this.#offer({ outcomes }),
      onRefused: (error) => this.#offer({ error }),
      end: (error) => this.#offer({ error }),
    });
  }

  #offer(newest?: News<Outcomes>): void {
    this.#newest = newest;
    for (const wake of this.#waiting.splice(0)) wake();
  }

  readonly #end = (): void => {
    this.#hasEnded = true;
    this.#options.signal?.removeEventListener("abort", this.#end);
    this.#unsubscribe?.();
    this.#offer();
  };
}
