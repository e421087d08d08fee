import nodeCrypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import promisedTimers from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { FUNCTION_GUARD } from "@destiny/core/service/values/function-guard";
import { currentScope } from "../../program/command-scope.ts";
import { withoutProxies } from "./clone-input.ts";
import { agreedValues } from "./guarded-invocation.ts";
import { guardResources } from "./resource-guard.ts";
import { markRandomPool, unusableResult } from "./unusable-values.ts";
import { isCheckedRun, placeholderTime, provisionalTime, VIOLATION_GUARD, violation } from "./violations.ts";

type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;
/** The function that runs in place of a built-in function when a guarded service calls it. */
type Substitute = (original: AnyFunction, self: unknown, args: unknown[]) => unknown;

// These texts become part of replies, on which replicas must agree. Changing one needs a new feature level.
const CLOCK_REASON = "each replica has its own clock. Use context.now";
const RANDOM_REASON =
  "each replica would draw another value. Use context.id or context.random(), or pass the value as an argument";
const NOT_AGREED_REASON =
  "only commands and queries have an agreed time and agreed random numbers. Put the value into the founding data";
const TIMER_REASON = "a command must finish its work before it returns";
const LOCALE_REASON =
  "the result depends on the machine's locale and version of Node. Compare with <, and format in the client";
export const INTL_TEXT: string = `Intl cannot be used in a service: ${LOCALE_REASON}`;

const TIMER_FUNCTIONS = ["setTimeout", "setInterval", "setImmediate"];
const NODE_RANDOM_FUNCTIONS = ["randomBytes", "randomFill", "randomInt", "randomUUID"];
const NODE_KEY_GENERATORS = ["generateKeySync", "generateKeyPairSync", "generatePrimeSync"];

let isInstalled = false;
let isRealm = false;
/** Functions that each restore one built-in that the guard has replaced. */
const restorers: (() => void)[] = [];

/**
 * Replaces the built-in functions whose results differ between replicas. A replacement calls the original
 * unless a guarded service is running. The guard catches mistakes and is no sandbox: it does not cover
 * functions that were stored in variables before this call.
 */
export function installDeterminismGuard(): void {
  if (isInstalled) return;
  isInstalled = true;
  // Node loads the classes of `fetch` at their first use. That reads variables and needs built-ins that are not frozen.
  void globalThis.Headers;
  guardResources(assign);
  guardBuiltIns("process");
}

/** The part of {@link installDeterminismGuard} that a service's realm applies to its own built-ins. */
export function guardBuiltIns(owner: "process" | "realm"): void {
  isRealm = owner === "realm";
  guardClock();
  guardRandomness();
  guardTimers();
  guardLocale();
  assign(Reflect, FUNCTION_GUARD, VIOLATION_GUARD);
  replaceBuiltIn(globalThis, "structuredClone", (original, self, [value, ...rest]) =>
    original.call(self, withoutProxies(value, agreedValues() !== undefined), ...rest),
  );
  syncBuiltinESMExports();
}

/**
 * Guards the clock's and the random functions for good, so that a module that stores one while it loads
 * stores the replacement. For a test's process, which has the whole guard only during calls.
 */
export function guardStoredFunctions(): void {
  if (restorers.length > 0) {
    // The whole guard is installed, and covers these functions until it is removed.
    restorers.unshift(guardStoredFunctions);
    return;
  }
  guardClockFunctions();
  guardRandomness();
  restorers.length = 0;
  syncBuiltinESMExports();
}

/** Restores the built-in functions that {@link installDeterminismGuard} has replaced. */
export function removeDeterminismGuard(): void {
  restoreFrom(0);
  isInstalled = false;
}

/** Undoes the replacements from the one with this index on. */
function restoreFrom(first: number): void {
  for (const restore of restorers.splice(first).reverse()) restore();
  syncBuiltinESMExports();
}

/**
 * Runs a function with the guard installed and in UTC, and then puts back the built-in functions and the time
 * zone.
 */
export function withDeterminismGuard<Result>(run: () => Result): Result {
  const wasInstalled = isInstalled;
  const replaced = restorers.length;
  const zone = process.env["TZ"];
  try {
    // A worker thread cannot change its time zone, and then keeps the machine's.
    process.env["TZ"] = "UTC";
    installDeterminismGuard();
    if (wasInstalled) {
      // A test runner's fake timers may have replaced the guard's functions since the installation.
      guardClock();
      guardTimers();
    }
    return run();
  } finally {
    restoreFrom(replaced);
    isInstalled = wasInstalled;
    if (zone === undefined) delete process.env["TZ"];
    else process.env["TZ"] = zone;
  }
}

/** Sets the time zone of this process to UTC, so that local dates mean the same at every replica. */
export function useUtc(): void {
  process.env["TZ"] = "UTC";
  if ([0, 6].every((month) => new Date(2030, month).getTimezoneOffset() === 0)) return;
  throw new ConfigurationError("the replica cannot set its time zone: start the process with TZ=UTC");
}

function guardClockFunctions(): void {
  replaceBuiltIn(Date, "now", () => readClock("Date.now"));
  forbidFunctions(performance, "performance.", ["now"], CLOCK_REASON);
  forbidFunctions(process.hrtime, "process.hrtime.", ["bigint"], CLOCK_REASON);
  forbidFunctions(process, "process.", ["hrtime", "uptime"], CLOCK_REASON);
  const { Temporal } = globalThis as { Temporal?: { Now: object } };
  if (Temporal !== undefined)
    forbidFunctions(Temporal.Now, "Temporal.Now.", Object.getOwnPropertyNames(Temporal.Now), CLOCK_REASON);
}

function guardClock(): void {
  guardClockFunctions();
  const NativeDate = Date;
  function GuardedDate(...args: unknown[]): unknown {
    const isGuarded = currentScope() === "guarded service";
    if (new.target === undefined) return isGuarded ? String(new NativeDate(readClock("Date"))) : NativeDate();
    const given = isGuarded && args.length === 0 ? [readClock("new Date")] : args;
    return Reflect.construct(NativeDate, given, new.target === GuardedDate ? NativeDate : new.target);
  }
  Object.defineProperties(GuardedDate, Object.getOwnPropertyDescriptors(NativeDate));
  // Keep the prototype too: the fake Date of a test runner inherits static members such as `UTC`.
  Object.setPrototypeOf(GuardedDate, Object.getPrototypeOf(NativeDate));
  assign(NativeDate.prototype, "constructor", GuardedDate);
  assign(globalThis, "Date", GuardedDate);
}

function readClock(name: string): number {
  const values = agreedValues();
  if (values === undefined) return placeholderTime(notAgreedText(name));
  // A module could keep a provisional time, which is not agreed. In the realm, all replicas wait alike.
  return (isRealm ? undefined : provisionalTime()) ?? values.now();
}

function notAgreedText(name: string): string {
  return `${name}() cannot be used here: ${NOT_AGREED_REASON}`;
}

function guardRandomness(): void {
  replaceBuiltIn(Math, "random", () => {
    // `initial` has no agreed values, because every replica runs it at another time.
    const values = agreedValues();
    if (values === undefined) throw violation(notAgreedText("Math.random"));
    return values.random();
  });
  forbidFunctions(Object.getPrototypeOf(crypto), "crypto.", ["randomUUID"], RANDOM_REASON);
  forbidFunctions(nodeCrypto, "crypto.", [...NODE_RANDOM_FUNCTIONS, ...NODE_KEY_GENERATORS], RANDOM_REASON);
  forbidFilling(Object.getPrototypeOf(crypto), "getRandomValues");
  forbidFilling(nodeCrypto, "randomFillSync");
}

/** Forbids a function that fills an array with random bytes, and the use of a pool that it has filled. */
function forbidFilling(owner: object, name: string): void {
  const message = forbiddenCallText(`crypto.${name}`, RANDOM_REASON);
  const guarded = new Proxy(Reflect.get(owner, name) as AnyFunction, {
    apply(original, self, args) {
      markRandomPool(args[0], message);
      if (currentScope() === "guarded service") throw violation(message);
      return Reflect.apply(original, self, args);
    },
  });
  assign(owner, name, guarded);
}

function guardTimers(): void {
  forbidFunctions(globalThis, "", [...TIMER_FUNCTIONS, "queueMicrotask", "fetch"], TIMER_REASON);
  forbidFunctions(timers, "", TIMER_FUNCTIONS, TIMER_REASON);
  forbidFunctions(promisedTimers, "", TIMER_FUNCTIONS, TIMER_REASON);
}

function guardLocale(): void {
  const forbid = (owner: object, ...names: string[]) => forbidFunctions(owner, "", names, LOCALE_REASON);
  forbid(String.prototype, "localeCompare", "toLocaleLowerCase", "toLocaleUpperCase");
  forbid(Date.prototype, "toLocaleString", "toLocaleDateString", "toLocaleTimeString");
  for (const type of [Number, BigInt, Array]) forbid(type.prototype, "toLocaleString");
  // The results of these methods end with the name of the time zone in the machine's language, which is
  // replaced by a fixed name.
  for (const name of ["toString", "toTimeString"]) {
    replaceBuiltIn(Date.prototype, name, (original, self) =>
      String(original.call(self)).replace(/\(.*\)$/, "(Coordinated Universal Time)"),
    );
  }
  // Guarding the methods also covers objects that the service's module created when it was loaded.
  for (const name of Object.getOwnPropertyNames(Intl)) {
    const { prototype } = Reflect.get(Intl, name) as { prototype?: object };
    if (prototype !== undefined) guardIntlMethods(prototype);
  }
}

function guardIntlMethods(prototype: object): void {
  const substitute = (): never => {
    throw violation(INTL_TEXT);
  };
  // Libraries call `format()` to test a time zone, and after an error would cache that the zone is unknown.
  const substituteBound: Substitute = (_original, _self, args) =>
    args.length === 0 && isCheckedRun() ? unusableResult(INTL_TEXT) : substitute();
  for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (name !== "constructor" && get === undefined) replaceBuiltIn(prototype, name, substitute);
    if (get === undefined || (name !== "compare" && name !== "format")) continue;
    restorers.push(() => Object.defineProperty(prototype, name, { get }));
    // The getters `compare` and `format` return bound functions, which a module may keep. So the returned
    // functions are guarded.
    Object.defineProperty(prototype, name, {
      get(this: unknown) {
        return wrapBuiltIn(get.call(this) as AnyFunction, substituteBound);
      },
    });
  }
}

function forbidFunctions(owner: object, prefix: string, names: readonly string[], reason: string): void {
  for (const name of names) {
    replaceBuiltIn(owner, name, () => {
      throw violation(forbiddenCallText(prefix + name, reason));
    });
  }
}

function forbiddenCallText(name: string, reason: string): string {
  return `${name}() cannot be used in a service: ${reason}`;
}

function replaceBuiltIn(owner: object, name: string, substitute: Substitute): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original === "function") assign(owner, name, wrapBuiltIn(original as AnyFunction, substitute));
}

function assign(owner: object, name: PropertyKey, value: unknown): void {
  const original: unknown = Reflect.get(owner, name);
  const isOwn = Object.hasOwn(owner, name);
  Reflect.set(owner, name, value);
  restorers.push(() => (isOwn ? Reflect.set(owner, name, original) : Reflect.deleteProperty(owner, name)));
}

function wrapBuiltIn(original: AnyFunction, substitute: Substitute): AnyFunction {
  function replacement(this: unknown, ...args: unknown[]): unknown {
    return currentScope() === "guarded service"
      ? substitute(original, this, args)
      : original.apply(this, args);
  }
  // Copy the original's properties: its name, members such as `process.hrtime.bigint`, and the symbol that
  // `util.promisify` reads.
  return Object.defineProperties(replacement, Object.getOwnPropertyDescriptors(original));
}
