// Values that a library may keep between calls, and whose every use in a service is a violation.

import { isCheckedRun, violation } from "./violations.ts";

/** Shorter arrays are keys, seeds and single ids. */
const POOL_BYTES_MIN = 128;

/**
 * Marks an array that a random function is asked to fill. A library that hands out ids from such a pool asks
 * for its length before each id, but calls the random function only when the pool is empty.
 */
export function markRandomPool(pool: unknown, message: string): void {
  if (!ArrayBuffer.isView(pool) || pool.byteLength < POOL_BYTES_MIN || Object.hasOwn(pool, "length")) return;
  Reflect.defineProperty(pool, "length", {
    get() {
      if (isCheckedRun()) throw violation(message);
      return Reflect.get(Object.getPrototypeOf(pool), "length", pool);
    },
  });
}

/** Notes a violation without throwing, and returns a value in place of the forbidden function's result. */
export function unusableResult(message: string): object {
  violation(message);
  const refuse = (): never => {
    throw violation(message);
  };
  return new Proxy({}, { get: refuse, has: refuse, ownKeys: refuse, getPrototypeOf: refuse });
}
