/** Memory that nobody has needed for this long is given up. */
const IDLE_MILLIS = 10_000;

/**
 * Arrays of shared memory that wait for their next use. V8 does not count shared memory, and every thread that has
 * seen an array keeps it until its own next collection. So an array is forgotten only after it has been discarded.
 */
export class SpareMemory {
  readonly #length: number;
  readonly #discard: (memory: Uint8Array) => boolean;
  readonly #arrays: Uint8Array[] = [];
  /** So many of the first arrays have not been taken since the timer was set. */
  #idleCount = 0;
  #timer: NodeJS.Timeout | null = null;

  /** `discard` returns an array's memory to the system, and says whether it could. */
  constructor(length: number, discard: (memory: Uint8Array) => boolean) {
    this.#length = length;
    this.#discard = discard;
  }

  take(): Uint8Array {
    const memory = this.#arrays.pop() ?? new Uint8Array(new SharedArrayBuffer(this.#length));
    this.#idleCount = Math.min(this.#idleCount, this.#arrays.length);
    return memory;
  }

  /** No job may still use the memory. */
  giveBack(memory: Uint8Array): void {
    this.#arrays.push(memory);
    if (this.#timer === null) this.#watch();
  }

  #watch(): void {
    this.#idleCount = this.#arrays.length;
    this.#timer = setTimeout(() => this.#dropIdle(), IDLE_MILLIS).unref();
  }

  #dropIdle(): void {
    this.#timer = null;
    if (!this.#arrays.slice(0, this.#idleCount).every(this.#discard)) return;
    this.#arrays.splice(0, this.#idleCount);
    if (this.#arrays.length > 0) this.#watch();
  }
}
