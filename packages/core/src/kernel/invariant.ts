/** A bug in our own code. The error is fatal: the process must not continue from an impossible state. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/**
 * Asserts a condition that our own code guarantees. Never use it for input from peers, clients or operators.
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantViolation(message);
}

/** Asserts that `value` is neither null nor undefined, and returns it. */
export function present<T>(value: T | null | undefined, message: string): T {
  if (value === null || value === undefined) throw new InvariantViolation(message);
  return value;
}

/**
 * Throws an {@link InvariantViolation}. After `??`, it asserts that a value is present at no cost if the
 * value is.
 */
export function violated(message: string): never {
  throw new InvariantViolation(message);
}
