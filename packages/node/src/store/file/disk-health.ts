/**
 * The disk counts as failed when a write is still under way after this many checks. Counting checks instead of
 * time excludes periods in which the process was suspended.
 */
const CHECKS_MAX = 12;
const CHECK_MILLIS = 5_000;

/**
 * The disk has refused a write or a sync, or no longer answers. The replica must stop, because its log is not
 * durable.
 */
export class StoreFailure extends Error {
  override readonly name = "StoreFailure";
}

interface Waiter {
  readonly isReached: () => boolean;
  readonly resolve: () => void;
  readonly reject: (failure: StoreFailure) => void;
}

/** Whether the disk of a store works. After the first failure of any file, nothing more becomes durable. */
export class DiskHealth {
  readonly #failed: (failure: StoreFailure) => void;
  readonly #timer = setInterval(() => this.#check(), CHECK_MILLIS).unref();
  /** The writes that are under way on other threads. */
  readonly #writes = new Set<{ checks: number }>();
  #waiters: Waiter[] = [];
  #failure: StoreFailure | null = null;

  /** `failed` is called at most once. */
  constructor(failed: (failure: StoreFailure) => void) {
    this.#failed = failed;
  }

  get failure(): StoreFailure | null {
    return this.#failure;
  }

  /** Calls `done` when a write has ended, unless the disk has failed. A write that fails or hangs is a failure of the disk. */
  watch(write: Promise<unknown>, done: () => void): void {
    const watched = { checks: 0 };
    this.#writes.add(watched);
    write
      .then(() => {
        this.#writes.delete(watched);
        if (this.#failure === null) done();
      })
      .catch((reason: unknown) => this.fail(reason));
  }

  /** Resolves when `isReached` holds, now or at a call of {@link progress}. Rejects with {@link StoreFailure}. */
  until(isReached: () => boolean): Promise<void> {
    if (isReached()) return Promise.resolve();
    if (this.#failure !== null) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => this.#waiters.push({ isReached, resolve, reject }));
  }

  /** Called when more has become durable. */
  progress(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (waiter.isReached()) waiter.resolve();
      else this.#waiters.push(waiter);
    }
  }

  fail(reason: unknown): void {
    if (this.#failure !== null) return;
    const what = reason instanceof Error ? reason.message : String(reason);
    const failure = new StoreFailure(
      `The store's disk failed: ${what}. The replica must stop. Free or replace the disk, then start it again.`,
      { cause: reason },
    );
    this.#failure = failure;
    this.close();
    for (const { reject } of this.#waiters.splice(0)) reject(failure);
    this.#failed(failure);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    for (const write of this.#writes) {
      write.checks += 1;
      if (write.checks > CHECKS_MAX)
        this.fail(new Error(`no answer to a write for ${(CHECKS_MAX * CHECK_MILLIS) / 1_000} s`));
    }
  }
}
