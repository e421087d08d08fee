import { OperationKind } from "../../service/operation.ts";
import type { OrderPosition } from "./order-position.ts";

const BARRIER = Uint8Array.of(OperationKind.Barrier);

/** Takes the position in the verified reply to an operation, or the error with which the operation has failed. */
export type OnOrdered = (result: OrderPosition | Error) => void;

export interface ReadBarriersOptions<Read> {
  /** Submits an operation as a client of the cluster, and calls `done` later. */
  readonly submit: (operation: Uint8Array, done: OnOrdered) => void;
  /** Asks for one later call of {@link ReadBarriers.flush}. The delay lets more reads share the barrier. */
  readonly requestFlush: () => void;
  /** Called with the result of the read's barrier. */
  readonly release: (read: Read, result: OrderPosition | Error) => void;
}

/**
 * Gives each read a barrier: an operation that was submitted after the read arrived. Whatever was answered
 * before the read arrived is therefore ordered before the barrier. All waiting reads share the next barrier,
 * and a write of the same client serves as one.
 */
export class ReadBarriers<Read> {
  readonly #options: ReadBarriersOptions<Read>;
  /** The reads that have no barrier yet. */
  #gathering = new Set<Read>();
  #phase: "idle" | "flush requested" | "in flight" = "idle";

  constructor(options: ReadBarriersOptions<Read>) {
    this.#options = options;
  }

  /** The number of reads that have no barrier yet. */
  get gathering(): number {
    return this.#gathering.size;
  }

  add(read: Read): void {
    this.#gathering.add(read);
    this.#requestFlush();
  }

  /** Forgets a read, unless its barrier is in flight. */
  delete(read: Read): void {
    this.#gathering.delete(read);
  }

  /** Submits a barrier for the reads that have none. */
  flush(): void {
    this.#phase = this.#gathering.size === 0 ? "idle" : "in flight";
    if (this.#phase === "idle") return;
    const reads = this.#take();
    this.#options.submit(BARRIER, (result) => {
      this.#phase = "idle";
      for (const read of reads) this.#options.release(read, result);
      this.#requestFlush();
    });
  }

  /**
   * Makes a write that is being submitted the barrier of the reads that have none. Returns the function that
   * must get the write's result; null if no read waits.
   */
  onWrite(): OnOrdered | null {
    if (this.#gathering.size === 0) return null;
    const reads = this.#take();
    return (result) => {
      // A write can fail for reasons of its own, such as its size, so the reads get another barrier.
      for (const read of reads)
        result instanceof Error ? this.add(read) : this.#options.release(read, result);
    };
  }

  #take(): ReadonlySet<Read> {
    const reads = this.#gathering;
    this.#gathering = new Set();
    return reads;
  }

  #requestFlush(): void {
    if (this.#phase !== "idle" || this.#gathering.size === 0) return;
    this.#phase = "flush requested";
    this.#options.requestFlush();
  }
}
