// What Node has as globals. The bundler puts these wherever they are named.
import { Buffer } from "buffer/";

export { Buffer };

/** What Node returns for a timer. Browsers return a number, to which this converts. */
class Timer {
  readonly #id: number;

  constructor(id: unknown) {
    this.#id = Number(id);
  }

  /** A page ends without waiting for its timers. */
  unref(): this {
    return this;
  }

  [Symbol.toPrimitive](): number {
    return this.#id;
  }
}

export function setTimeout(callback: () => void, millis?: number): Timer {
  return new Timer(globalThis.setTimeout(callback, millis));
}

export function setInterval(callback: () => void, millis?: number): Timer {
  return new Timer(globalThis.setInterval(callback, millis));
}

/** Lets other events come first. */
export function setImmediate(callback: () => void): Timer {
  return setTimeout(callback, 0);
}

/**
 * Passes the number itself: Node, which may also load this module, would ignore the object and let the timer
 * fire.
 */
export function clearTimeout(timer: Timer | undefined): void {
  if (timer !== undefined) globalThis.clearTimeout(Number(timer));
}

export function clearInterval(timer: Timer | undefined): void {
  if (timer !== undefined) globalThis.clearInterval(Number(timer));
}

export function clearImmediate(timer: Timer | undefined): void {
  clearTimeout(timer);
}
