import assert from "node:assert/strict";

/**
 * The matchers that the suites use. They throw Node's `AssertionError`, which every test runner shows with
 * its difference.
 */
export interface Matchers<T> {
  toBe(expected: T): void;
  toEqual(expected: unknown): void;
  toBeNull(): void;
  toHaveLength(length: number): void;
  toBeGreaterThan(bound: number): void;
  readonly not: { toContain(item: unknown): void };
}

/** Assertions about a value, without a test runner. `about` names the case in a failure of `toEqual`. */
export function expect<T>(actual: T, about?: string): Matchers<T> {
  return {
    toBe: (expected) => assert.equal(actual, expected),
    toEqual: (expected) =>
      about === undefined
        ? assert.deepEqual(actual, expected)
        : assert.deepEqual({ [about]: actual }, { [about]: expected }),
    toBeNull: () => assert.equal(actual, null),
    toHaveLength: (length) => assert.equal((actual as ArrayLike<unknown>).length, length),
    toBeGreaterThan: (bound) => assert.ok(Number(actual) > bound, `${actual} is not above ${bound}`),
    not: {
      toContain: (item) => assert.ok(!(actual as unknown[]).includes(item), `${actual} contains ${item}`),
    },
  };
}
