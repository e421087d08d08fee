/** What a device returns: a real device may return a promise, and a simulated one returns the result. */
export type DeviceResult<T = void> = T | PromiseLike<T>;

/**
 * A sequence of operations on devices that both drivers can run. It yields each {@link DeviceResult}, and is
 * resumed with the value. The node awaits that value. The simulator has it at once, and may crash there.
 * An operation that fails ends the procedure.
 */
export type Procedure<T = void> = Generator<unknown, T, unknown>;

/** Waits for an operation: `yield* resultOf(x)` is a procedure's `await x`. */
export function* resultOf<T>(operation: DeviceResult<T>): Procedure<T> {
  return (yield operation) as T;
}

/** Runs a procedure on devices that return no promises. Abandons it after an operation if `isUp` is false. */
export function runSynchronously(procedure: Procedure, isUp: () => boolean = () => true): void {
  let step = procedure.next();
  while (step.done !== true && isUp()) step = procedure.next(step.value);
}
