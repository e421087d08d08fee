/** Wakes all who wait for a change. A waiter checks its condition in a loop. */
export class Notifier {
  #next: Promise<void> | undefined;
  #resolve: (() => void) | undefined;

  /** Resolves at the next call of `notify`. */
  wait(): Promise<void> {
    this.#next ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    return this.#next;
  }

  notify(): void {
    this.#resolve?.();
    this.#next = undefined;
    this.#resolve = undefined;
  }
}
