/** A function that is running. */
export type Callee = (...args: never[]) => unknown;

/** Runs a user's functions, and throws if one has used a forbidden built-in (docs/design.md#built-ins). */
export interface FunctionGuard {
  /** Runs a command or query, whose changes the caller undoes if this method throws. */
  call<Result>(run: () => Result): Result;
  /** Runs a function that changes nothing, perhaps twice. */
  pure<Result>(run: () => Result): Result;
  /** Whether the caller of `callee` is Node's deep comparison. */
  readonly isComparedByNode?: (callee: Callee) => boolean;
  /** Counts steps of the running call, and throws if the call is beyond its limit. Only a realm's guard counts. */
  readonly count?: (steps: number) => void;
  /** As `count`, for steps that grow with the size of a value. */
  readonly countSize?: (steps: number) => void;
  /** Whether `countSize` counts at present. */
  readonly countsSizes?: () => boolean;
  /** Gives a price to each function of an object that a service is about to get, unless a list says that it counts itself. */
  readonly priceMembers?: (origin: string, owner: object) => void;
  /** Counts the value of a getter by its size and prices its functions, unless that list has `name`. */
  readonly countMember?: (origin: string, name: string, value: unknown) => void;
  /** Counts one walk through a service's value. */
  readonly countValue?: (value: unknown) => void;
  /** Whether the functions of the running background step have done as much work as one call may do. */
  readonly isStepFull?: () => boolean;
}

/**
 * The member of `Reflect` under which a process installs its guard. A variable would not do, because a
 * service may import another copy of this package than its replica.
 */
export const FUNCTION_GUARD: symbol = Symbol.for("destiny.function-guard");

const NO_GUARD: FunctionGuard = { call: (run) => run(), pure: (run) => run() };

let fixedGuard: FunctionGuard | undefined;

/** Installs a guard for good, as a realm does. This copy of the package then counts without a lookup. */
export function fixFunctionGuard(guard: FunctionGuard): void {
  Reflect.set(Reflect, FUNCTION_GUARD, guard);
  fixedGuard = guard;
}

/** The guard of this process. */
export function functionGuard(): FunctionGuard {
  return (
    fixedGuard ??
    (Reflect as unknown as Record<symbol, FunctionGuard | undefined>)[FUNCTION_GUARD] ??
    NO_GUARD
  );
}

/** As `count` of this process's guard. To be called only where an error leaves the state consistent. */
export function countAccess(steps: number): void {
  functionGuard().count?.(steps);
}

/** As `countSize` of this process's guard. To be called only where an error leaves the state consistent. */
export function countSize(steps: number): void {
  functionGuard().countSize?.(steps);
}

/** As `countValue` of this process's guard. For a value that no price sees, such as one that a function has kept. */
export function countValue(value: unknown): void {
  functionGuard().countValue?.(value);
}

/** Whether {@link countSize} counts at present. For sizes that take work to find. */
export function countsSizes(): boolean {
  return functionGuard().countsSizes?.() === true;
}
