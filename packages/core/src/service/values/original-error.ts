/**
 * The property is not `cause`, because a service may catch the error and put its cause into a result, and the
 * runtime's messages differ between replicas. The symbol is registered, because a program may load two copies
 * of this package.
 */
const ORIGINAL = Symbol.for("destiny.original-error");

/** Attaches what a user's function has thrown to the error that reports it. Returns that error. */
export function withOriginal<Reported extends Error>(error: Reported, thrown: unknown): Reported {
  return Object.defineProperty(error, ORIGINAL, { value: originalOf(thrown) });
}

/** What {@link withOriginal} has attached to an error, or else the error itself. */
export function originalOf(error: unknown): unknown {
  try {
    return Object.getOwnPropertyDescriptor(error, ORIGINAL)?.value ?? error;
  } catch {
    // A service can throw anything, such as null or a proxy of its state.
    return error;
  }
}
