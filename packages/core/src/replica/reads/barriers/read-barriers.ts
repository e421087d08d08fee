import type { OrderPosition } from "../../base/order-position.ts";
import type { ReadReason } from "../../base/read-plan.ts";
import { BarrierFinder, type BarrierFinderOptions, type OnFound, type OnOrdered } from "./barrier-finder.ts";

export interface ReadBarriersOptions extends BarrierFinderOptions {
  /** Asks for one later call of {@link ReadBarriers.flush}. The delay lets more reads share the barrier. */
  readonly requestFlush: () => void;
}

/** Takes the result of a read's barrier. */
type Release<Read> = (read: Read, result: OrderPosition | Error, reason: ReadReason) => void;

/**
 * Gives each read a barrier: the position of a poll or an operation that began after the read arrived.
 * Whatever was answered before the read arrived is therefore no later than the barrier. All waiting reads
 * share the next barrier. While barriers need a slot, a write of the same client serves as one.
 */
export class ReadBarriers<Read> {
  readonly #options: ReadBarriersOptions;
  readonly #release: Release<Read>;
  readonly #finder: BarrierFinder;
  /** The reads that have no barrier yet. */
  #gathering = new Set<Read>();
  #phase: "idle" | "flush requested" | "in flight" = "idle";

  constructor(options: ReadBarriersOptions, release: Release<Read>) {
    this.#release = release;
    this.#options = options;
    this.#finder = new BarrierFinder(options);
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

  /** Finds a barrier for the reads that have none. */
  flush(): void {
    this.#phase = this.#gathering.size === 0 ? "idle" : "in flight";
    if (this.#phase === "idle") return;
    const reads = this.#take();
    const found: OnFound = (result, reason) => {
      for (const read of reads) this.#release(read, result, reason);
    };
    this.#finder.find(found, () => {
      this.#phase = "idle";
      this.#requestFlush();
    });
  }

  /**
   * Makes a write that is being submitted the barrier of the reads that have none. Returns the function that
   * must get the write's result; null if no read waits, or if a poll is faster.
   */
  onWrite(): OnOrdered | null {
    if (this.#gathering.size === 0) return null;
    const { way, reason } = this.#finder.plan();
    // Only a barrier of its own names the runs that polls await.
    if (way === "members" || reason === "restart") return null;
    const reads = this.#take();
    return (result) => {
      // A write can fail for reasons of its own, such as its size, so the reads get another barrier.
      for (const read of reads)
        result instanceof Error ? this.add(read) : this.#release(read, result, reason);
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
