import { freezeBuiltIns } from "../../determinism/built-ins/freeze-built-ins.ts";
import { listBuiltIns } from "../../determinism/built-ins/list-built-ins.ts";
import { SavedBuiltIns } from "../../determinism/built-ins/saved-built-ins.ts";
import { guardBuiltIns } from "../../determinism/guard/determinism-guard.ts";
import { useNode26 } from "../../determinism/portable/language-level.ts";
import { installInRealm } from "../../determinism/portable/portable-built-ins.ts";
import { fixedRandom, fixedTime, refuseAction } from "../loading.ts";
import { countSizeSteps } from "../metering/counting.ts";
import { alignEngine } from "./listed/engine-differences.ts";
import { prepareErrors } from "./listed/errors.ts";
import { guardLocaleAlways } from "./listed/intl.ts";
import { keepListedLanguage, languageGlobals } from "./listed/language.ts";
import { type GuardedModules, nodeGlobals } from "./listed/node-parts.ts";
import { structuredClone } from "./listed/structured-clone.ts";
import { installMetering } from "./metering/runtime.ts";
import { installPrices, preparePrices } from "./prices/install-prices.ts";
import { TEMPORAL_METER } from "./prices/node-26-prices.ts";
import { exemptBuiltIns } from "./prices/own-functions.ts";

type Global = typeof globalThis;
type Callback = (...args: unknown[]) => void;

/** How a realm differs from others. */
export interface RealmKind {
  /** Whether the built-ins stay unfrozen, so that a change to them can be found. */
  readonly isTrial: boolean;
  /** The rule `node26Language`. */
  readonly hasNode26: boolean;
}

/** A callback that throws makes an error and a rejection. */
const CALLBACK_STEPS = 3_000;
const ERRORS = [
  "Error",
  "EvalError",
  "RangeError",
  "ReferenceError",
  "SyntaxError",
  "TypeError",
  "URIError",
] as const;
/** The further classes of the values that Node's modules return. */
const RETURNED = ["Object", "Function", "Array", "ArrayBuffer", "Uint8Array"] as const;

/**
 * Leaves this realm only the listed built-ins, makes them deterministic, and freezes them unless the realm is for a
 * trial. `outer` is the global object of the process. Returns a function that throws if a built-in has changed.
 */
export function prepareRealm(
  outer: Global,
  { isTrial, hasNode26 }: RealmKind,
  node: GuardedModules,
): () => void {
  useNode26(hasNode26);
  keepListedLanguage();
  const replaced = [...listBuiltIns()];
  fixClock();
  addOwnMembers();
  guardBuiltIns("realm");
  replaced.push(...listBuiltIns());
  hideMachine();
  installMetering();
  for (const name of [...ERRORS, ...RETURNED]) acceptInstances(globalThis[name], outer[name]);
  printPlainly(outer);
  // The guard leads to objects of the process, which must stay as they are.
  const builtIns = [...new Set([...replaced, ...listBuiltIns()])].filter(
    (each) =>
      !(
        each instanceof outer.Object ||
        each === outer.Object.prototype ||
        each === outer.Array.prototype[Symbol.unscopables]
      ),
  );
  // The replica then recognises what a service throws.
  for (const name of ERRORS) Object.setPrototypeOf(globalThis[name].prototype, outer[name].prototype);
  Object.assign(globalThis, nodeGlobals(outer, node, isTrial));
  if (isTrial) {
    exemptBuiltIns(builtIns);
    return watchChanges([
      ...builtIns,
      ...[TextEncoder, URL, URLSearchParams].flatMap((each) => [each, each.prototype]),
    ]);
  }

  freezeBuiltIns(builtIns, true);
  exemptBuiltIns(builtIns);
  fixGlobals();
  installPrices(languageGlobals());
  return () => undefined;
}

/** A loading module finds the same built-ins as a call, so a package chooses the same code on every Node. */
function hideMachine(): void {
  installInRealm(TEMPORAL_METER);
  alignEngine();
  guardLocaleAlways();
  prepareErrors();
  preparePrices();
  Object.assign(globalThis, { structuredClone });
}

function addOwnMembers(): void {
  Object.assign(Math, { random: () => fixedRandom() });
  Object.assign(Error, { prepareStackTrace: undefined });
  Object.assign(process, { nextTick: afterCall });
  Object.assign(globalThis, { global: globalThis, queueMicrotask: afterCall, ...WITHOUT_COLLECTOR });
  Object.defineProperty(globalThis, Symbol.toStringTag, { value: "global" });
}

function fixGlobals(): void {
  for (const [name, { writable }] of Object.entries(Object.getOwnPropertyDescriptors(globalThis)))
    Object.defineProperty(globalThis, name, { configurable: false, ...(writable && { writable: false }) });
}

function watchChanges(builtIns: readonly object[]): () => void {
  refuseShadowing();
  const saved = new SavedBuiltIns(builtIns);
  const { stackTraceLimit } = Error;
  const globals = Object.getOwnPropertyNames(globalThis).map((name) => [name, Reflect.get(globalThis, name)]);
  return () => {
    Object.assign(Error, { stackTraceLimit, prepareStackTrace: undefined });
    saved.refuseChanges();
    for (const [name, value] of globals)
      if (!Object.is(Reflect.get(globalThis, name), value))
        throw new Error(`a module replaces the global ${name}`);
  };
}

/**
 * With frozen built-ins, an assignment such as `list.toString = …` is lost, and outside strict mode without an error.
 * An accessor for `constructor` or a symbol would end V8's fast paths in the whole process.
 */
function refuseShadowing(): void {
  for (const type of [Array, Map, Set, WeakMap, WeakSet, RegExp, Object.getPrototypeOf(Int8Array)]) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type.prototype))) {
      if (typeof value !== "function" || name === "constructor") continue;
      const set = (given: unknown): void => {
        if (given !== value) refuseAction(`an assignment in place of ${type.name}.prototype.${name}`);
      };
      Object.defineProperty(type.prototype, name, { get: () => value, set });
    }
  }
}

/** The guard gives the agreed time in a call. This clock is what all other code of the realm finds. */
function fixClock(): void {
  Date.now = () => fixedTime();
  const Fixed: DateConstructor = new Proxy(Date, {
    apply: (Native) => String(new Native(fixedTime())),
    construct: (Native, args, derived) =>
      Reflect.construct(
        Native,
        args.length === 0 ? [fixedTime()] : args,
        derived === Fixed ? Native : derived,
      ),
  });
  Object.assign(globalThis, { Date: Fixed });
}

/** Runs a callback when the running call has ended. */
function afterCall(callback: Callback, ...args: unknown[]): void {
  countSizeSteps(CALLBACK_STEPS);
  void Promise.resolve().then(() => callback(...args));
}

/** Replicas collect garbage at different moments, so a service must not see that. */
const WITHOUT_COLLECTOR = {
  WeakRef: class {
    readonly #target: unknown;

    constructor(target: unknown) {
      this.#target = target;
    }

    deref(): unknown {
      return this.#target;
    }
  },
  FinalizationRegistry: class {
    register(): void {}

    unregister(): boolean {
      return false;
    }
  },
};

/** Node knows a plain object of another realm only by a `constructor` that is no accessor. */
function printPlainly(outer: Global): void {
  // Node finds a cycle only if an object has the same copy each time.
  const copies = new WeakMap<object, object>();
  function value(this: object): object {
    if (Object.getPrototypeOf(this) !== Object.prototype) return this;
    const copy = copies.get(this) ?? Object.create(outer.Object.prototype);
    copies.set(this, copy);
    for (const key of Reflect.ownKeys(copy)) Reflect.deleteProperty(copy, key);
    for (const key of Reflect.ownKeys(this))
      Object.defineProperty(copy, key, {
        ...Reflect.getOwnPropertyDescriptor(this, key),
        configurable: true,
      });
    return copy;
  }
  const key = Symbol.for("nodejs.util.inspect.custom");
  Object.defineProperty(Object.prototype, key, { value, writable: true, configurable: true });
}

/** Makes `instanceof` true for the process's instances of a class too, such as a `Buffer` for `Uint8Array`. */
function acceptInstances(own: object, outer: object): void {
  const inherits = Function.prototype[Symbol.hasInstance];
  Object.defineProperty(own, Symbol.hasInstance, {
    value(this: object, value: unknown): boolean {
      return inherits.call(this, value) || (this === own && inherits.call(outer, value));
    },
  });
}
