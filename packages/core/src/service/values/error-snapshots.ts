/**
 * For a value that a counted call has thrown, a copy without getters. The replica reads that copy, because a
 * service's code must not run after its call.
 */
export const ERROR_SNAPSHOTS: WeakMap<object, object> = new WeakMap();

/** A thrown value's snapshot, or else the value itself. */
export function snapshotOf(error: unknown): unknown {
  return ERROR_SNAPSHOTS.get(error as object) ?? error;
}
