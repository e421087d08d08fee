// Libraries such as Zod and Ajv compile schemas to functions while a service runs.
import { BoundedMap } from "@destiny/core/kernel/bounded-map";
import { withoutInsertions } from "../../../instrumentation/insertions.ts";
import { instrument } from "../../../instrumentation/instrument.ts";
import { meter } from "../../metering/meter.ts";
import { charge } from "./counters.ts";

const COMPILATION_STEPS = 5_000;
const CHARACTER_STEPS = 20;
const KEPT_LENGTH_MAX = 16_384;

/** Each evaluation of a program generates the same sources again. */
const kept = new BoundedMap<string, string>(512);

/** The source that an instrumented program evaluates in place of this one. */
export function countedSource(source: unknown): unknown {
  if (typeof source !== "string") return source;
  charge(COMPILATION_STEPS + CHARACTER_STEPS * source.length);
  const counted = kept.get(source) ?? instrument(source);
  if (source.length <= KEPT_LENGTH_MAX) kept.set(source, counted);
  return counted;
}

/** Makes the constructors of functions instrument their code, and `toString` give a function's original text. */
export function instrumentGeneratedFunctions(): void {
  const evaluate = Reflect.get(globalThis, "eval") as (source: unknown) => object;
  const textOf = Function.prototype.toString;
  const natives = new Map<unknown, unknown>();
  const replace = (owner: object, name: string, handler: ProxyHandler<FunctionConstructor>): object => {
    const value = new Proxy(Reflect.get(owner, name), handler);
    natives.set(value, Reflect.get(owner, name));
    Object.defineProperty(owner, name, { value });
    return value;
  };
  const counted = (made: object): object =>
    meter.isInstrumented
      ? Object.setPrototypeOf(evaluate(countedSource(`(${textOf.call(made)})`)), Object.getPrototypeOf(made))
      : made;
  const constructing: ProxyHandler<FunctionConstructor> = {
    apply: (native, _, args) => counted(native(...args)),
    construct: (...given) => counted(Reflect.construct(...given)),
  };
  Object.assign(globalThis, { Function: replace(Function.prototype, "constructor", constructing) });
  for (const example of [function* () {}, async () => {}, async function* () {}])
    Object.setPrototypeOf(replace(Object.getPrototypeOf(example), "constructor", constructing), Function);
  replace(Function.prototype, "toString", {
    apply: (_, self) => withoutInsertions(textOf.call(natives.get(self) ?? self)),
  });
}
