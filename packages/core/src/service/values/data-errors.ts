// The checks of a service's data run in the process and in the service's realm, and both must use this one module.

/** The prototypes of plain objects and lists. Each realm adds its own. */
export const PLAIN_PROTOTYPES: WeakSet<object> = new WeakSet([Object.prototype, Array.prototype]);

/**
 * Thrown for a value that is not plain data, and for a forbidden operation on the state. The message is equal
 * at all replicas, so a reply may contain it.
 */
export class PlainDataError extends TypeError {
  override readonly name = "PlainDataError";
  readonly #path: Step[] = [];

  /** The keys and indexes that lead from the checked value to the refused one. Empty for any other error. */
  static pathOf(error: unknown): readonly Step[] {
    return error instanceof PlainDataError ? error.#path : [];
  }

  /** Notes that an error arose in the member or item `step`, and returns the error. */
  static within(step: Step, error: unknown): unknown {
    if (error instanceof PlainDataError) error.#path.unshift(step);
    return error;
  }
}

/** A key of an object, or an index of a list. */
export type Step = string | number;

/** The state was used while the command or query that received it was not running. */
export class StateOutsideCommandError extends Error {
  override readonly name = "StateOutsideCommandError";

  constructor() {
    super(
      "the state was used after its command or query had ended: " +
        "do not keep parts of the state in outer variables, callbacks or promises",
    );
  }
}
