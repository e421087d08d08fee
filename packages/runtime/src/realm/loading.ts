// What a module finds outside a call. A program is evaluated at every checkpoint and by every replica, so each evaluation must
// find the same.
import { agreedRandom } from "@destiny/core/service/calling/agreed-random";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { isCalledFrom, OWN_FILE } from "../determinism/guard/call-sites.ts";

/** How one evaluation of a program goes. */
export interface Loading {
  /** Whether the program's own files may read the machine's environment. */
  readonly allowsEnvironment: boolean;
  /** What the program's first evaluation has read of the machine. */
  readonly readings: Map<string, unknown>;
  /** This evaluation's own copy of `process.env`. */
  readonly variables: NodeJS.ProcessEnv;
  /** The services that the modules have defined. */
  readonly defined: ServiceId[];
  /** The first action that cannot be repeated. It counts even if a module catches the error. */
  refusal?: Error;
  /** What the program has passed to `serve`. */
  served?: unknown;
}

type Callee = (...args: never[]) => unknown;

const SEED = "the numbers of a loading program";
/** Not 0, which a library may take for an empty cache. */
const LOADING_TIME = 1;
/** The functions through which a module calls a guarded built-in. */
const GUARD_FILE = /[\\/]realm[\\/]inside\.cjs$/;

let current: Loading | undefined;
let random = agreedRandom(SEED, 0);

/** The evaluation that is under way. */
export function currentLoading(): Loading | undefined {
  return current;
}

/** Runs an evaluation, and throws its refusal if there is one. */
export function whileLoading<Result>(loading: Loading, run: () => Result): Result {
  current = loading;
  random = agreedRandom(SEED, 0);
  let result: Result;
  try {
    result = run();
  } catch (error) {
    throw loading.refusal ?? error;
  } finally {
    current = undefined;
  }
  if (loading.refusal !== undefined) throw loading.refusal;
  return result;
}

/** Throws for an action that must not happen once more at each checkpoint. */
export function refuseAction(name: string): never {
  const error = new Error(
    current ? `a module uses ${name} while it loads` : `${name} cannot be used in a service`,
  );
  if (current !== undefined) current.refusal ??= error;
  throw error;
}

/** Refuses a value that would only seem real to the program's own files. A package gets that value. */
export function refuseInOwnFile(name: string, callee: Callee): void {
  if (current !== undefined && isCalledFrom(OWN_FILE, callee, GUARD_FILE)) refuseAction(name);
}

/** Whether one of the program's own files has called the running built-in. */
export function isReadByOwnFile(): boolean {
  return isCalledFrom(OWN_FILE, isReadByOwnFile, GUARD_FILE);
}

/** The clock outside a call. */
export function fixedTime(): number {
  if (current === undefined) return Math.floor(performance.timeOrigin);
  refuseInOwnFile("the clock", fixedTime);
  return LOADING_TIME;
}

/** `Math.random` outside a call. */
export function fixedRandom(): number {
  return random();
}

/** Reads something of the machine once for all evaluations of the program. `read` may throw. */
export function readOnce({ readings }: Loading, key: string, read: () => unknown): unknown {
  if (!readings.has(key)) {
    try {
      readings.set(key, read());
    } catch (error) {
      readings.set(key, error);
    }
  }
  const value = readings.get(key);
  if (value instanceof Error) throw value;
  return value;
}
