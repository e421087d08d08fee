/** The callbacks that receive the result or the error of a shared task. */
export interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}

interface RunningTask<T> {
  readonly waiters: Set<Waiter<T>>;
  readonly controller: AbortController;
}

/**
 * Runs one asynchronous task for all concurrent callers that give the same name, and aborts the task when the
 * last caller stops waiting.
 */
export class SharedWork<T> {
  readonly #runningTasks = new Map<string, RunningTask<T>>();

  /**
   * Adds a waiter to the task with this name, and calls `start` if no such task is running. Returns the
   * function that removes the waiter.
   */
  join(name: string, start: (signal: AbortSignal) => Promise<T>, waiter: Waiter<T>): () => void {
    const work = this.#runningTasks.get(name) ?? this.#start(name, start);
    work.waiters.add(waiter);
    return () => {
      work.waiters.delete(waiter);
      if (work.waiters.size > 0 || this.#runningTasks.get(name) !== work) return;
      this.#runningTasks.delete(name);
      work.controller.abort();
    };
  }

  #start(name: string, start: (signal: AbortSignal) => Promise<T>): RunningTask<T> {
    const work: RunningTask<T> = { waiters: new Set(), controller: new AbortController() };
    this.#runningTasks.set(name, work);
    const end = (tell: (waiter: Waiter<T>) => void): void => {
      if (this.#runningTasks.get(name) === work) this.#runningTasks.delete(name);
      for (const waiter of work.waiters) tell(waiter);
    };
    start(work.controller.signal).then(
      (value) => end((waiter) => waiter.resolve(value)),
      (error: unknown) => end((waiter) => waiter.reject(error)),
    );
    return work;
  }
}
