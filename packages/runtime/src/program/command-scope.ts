/**
 * Which code is running: the replica's own, or a service's, to which the guard applies. Service functions are
 * synchronous, so one variable is enough, and entering a scope costs one assignment.
 */
export type Scope = "replica" | "guarded service";

let current: Scope = "replica";

/** The scope of the code that is running. */
export function currentScope(): Scope {
  return current;
}

/** Changes the scope, and returns the one that the caller must restore. */
export function setScope(scope: Scope): Scope {
  const outer = current;
  current = scope;
  return outer;
}

/** Runs a function in a scope. */
export function inScope<Result>(scope: Scope, run: () => Result): Result {
  const outer = current;
  current = scope;
  try {
    return run();
  } finally {
    current = outer;
  }
}

/** Whether a service's code is running. */
export function isInService(): boolean {
  return current === "guarded service";
}
