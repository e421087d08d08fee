/** The least time between two attempts of idle links to one replica. */
const PAUSE_MILLIS = 50;

interface IdleDial {
  readonly isIdle: () => boolean;
  /** The earliest value of `performance.now()` at which the link dials while it is idle. */
  readonly notBefore: number;
  readonly start: () => void;
}

/**
 * The links of one process to one replica for which no call waits. They dial one at a time, so they return more
 * slowly when the network or either process is busy. A link that stops being idle dials after the present pause.
 */
export class IdleDials {
  readonly #waiting = new Set<IdleDial>();
  #running: IdleDial | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** The returned function ends the link's turn, or its wait. */
  enter(dial: IdleDial): () => void {
    this.#waiting.add(dial);
    this.#timer ??= setTimeout(() => this.#startNext(), 0);
    return () => {
      this.#waiting.delete(dial);
      if (this.#running === dial) this.#running = undefined;
    };
  }

  #startNext(): void {
    const now = performance.now();
    this.#timer = this.#waiting.size === 0 ? undefined : setTimeout(() => this.#startNext(), PAUSE_MILLIS);
    for (const dial of this.#waiting) {
      if (dial.isIdle()) {
        if (this.#running !== undefined || now < dial.notBefore) continue;
        this.#running = dial;
      }
      this.#waiting.delete(dial);
      dial.start();
    }
  }
}
