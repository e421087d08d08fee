// A built-in is counted where a service's code calls it. The built-ins themselves stay as they are, because Destiny
// and Node call them too, as often as their caches and versions demand.
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { COSTLY_FUNCTIONS, COSTLY_METHODS } from "../../../instrumentation/costly-names.ts";
import { meter } from "../../metering/meter.ts";
import { type BuiltIn, COST_RULES, type CostRule, type CostRuleName } from "./built-in-costs.ts";
import { checkLength, enter, leave } from "./counters.ts";

type Kind = keyof typeof COSTLY_METHODS;
/** For each costly name, a class with one method of that name, which counts a call on the wrapped receiver. */
type Wrappers = ReadonlyMap<string, new (receiver: never) => object>;

const CALL_STEPS = 5;
const TypedArray = Object.getPrototypeOf(Int8Array);
const TYPES: Record<Kind, { readonly prototype: object }> = {
  ...{ list: Array, bytes: TypedArray, text: String, pattern: RegExp },
  ...{ set: Set, bigint: BigInt, function: Function },
};

const byKind = {} as Record<Kind, Wrappers>;
const byOwner = new Map<unknown, Wrappers>();
const countedVersions = new Map<unknown, BuiltIn>();
let nativeEval: unknown;

/** To be called once the realm has its final built-ins. */
export function findCostlyBuiltIns(): void {
  nativeEval = Reflect.get(globalThis, "eval");
  for (const [kind, rules] of Object.entries(COSTLY_METHODS))
    byKind[kind as Kind] = wrappersOf(TYPES[kind as Kind].prototype, rules);
  for (const [name, rules] of Object.entries(COSTLY_FUNCTIONS)) {
    const owner = Reflect.get(globalThis, name);
    byOwner.set(owner, wrappersOf(owner, rules));
  }
}

function wrappersOf(owner: object, rules: Readonly<Record<string, string>>): Wrappers {
  const named = Object.entries(rules).flatMap(([rule, names]) =>
    names.split(" ").map((name) => [name, COST_RULES[rule as CostRuleName]] as const),
  );
  for (const [name, rule] of named) {
    const builtIn = Reflect.getOwnPropertyDescriptor(owner, name)?.value;
    if (typeof builtIn === "function") countedVersions.set(builtIn, countedVersion(builtIn, rule));
  }
  return new Map(named.map(([name, rule]) => [name, wrapperClass(name, rule)]));
}

function wrapperClass(name: string, rule: CostRule): new (receiver: never) => object {
  class Wrapper {
    readonly receiver: Record<string, BuiltIn>;

    constructor(receiver: never) {
      this.receiver = receiver;
    }

    [name](...args: unknown[]): unknown {
      return run(rule, this.receiver[name] as BuiltIn, this.receiver, args);
    }
  }
  freezeClass(Wrapper);
  return Wrapper;
}

function countedVersion(builtIn: BuiltIn, rule: CostRule): BuiltIn {
  const construct: BuiltIn = (...args) => Reflect.construct(builtIn, args);
  return new Proxy(builtIn, {
    apply: (_, self, args) => run(rule, builtIn, self, args),
    construct: (_, args) => run(rule, construct, undefined, args) as object,
  });
}

function run(rule: CostRule, builtIn: BuiltIn, self: unknown, args: unknown[]): unknown {
  const depth = enter(CALL_STEPS, 1);
  try {
    // As in `texts.map(JSON.parse)`.
    if (rule === COST_RULES.eachItem && args.length > 0) args[0] = callee(args[0]);
    return rule(builtIn, checkLength(self), args);
  } finally {
    leave(depth);
  }
}

/** What instrumented code calls in place of a function. */
export function callee(given: unknown): unknown {
  return meter.call === undefined && given !== nativeEval ? given : (countedVersions.get(given) ?? given);
}

/** The object on which instrumented code calls the method `name` in place of `receiver`. */
export function on(receiver: unknown, name: string): unknown {
  if (meter.call === undefined && name !== "eval" && name !== "bind") return receiver;
  if (name === "call" || name === "bind") return countedVersions.get(receiver) ?? receiver;
  const isApplied =
    name === "apply" && typeof receiver === "function" && receiver.apply === Function.prototype.apply;
  const Wrapper = (isApplied ? byKind.function : wrappersFor(receiver))?.get(name);
  if (Wrapper === undefined) return receiver;
  return new Wrapper((isApplied ? callee(receiver) : receiver) as never);
}

function wrappersFor(receiver: unknown): Wrappers | undefined {
  if (typeof receiver === "string") return byKind.text;
  if (Array.isArray(receiver)) return byKind.list;
  if (typeof receiver === "bigint") return byKind.bigint;
  if (receiver instanceof RegExp) return byKind.pattern;
  if (receiver instanceof Set) return byKind.set;
  return ArrayBuffer.isView(receiver) && "length" in receiver ? byKind.bytes : byOwner.get(receiver);
}

/** Whether a call of the variable `eval` evaluates code. */
export function isEval(given: unknown): boolean {
  return given === nativeEval;
}
