// Libraries such as Zod and Ajv compile schemas to functions while a service runs.
import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import { hasNode26 } from "../../../determinism/portable/language-level.ts";
import { withoutInsertions } from "../../../instrumentation/insertions.ts";
import { instrument } from "../../../instrumentation/instrument.ts";
import { countCommonNodes } from "../../../instrumentation/syntax.ts";
import { countSizeSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";
import { chargeEngine } from "../prices/sizes.ts";
import { charge } from "./counters.ts";

const COMPILATION_STEPS = 5_000;
const CHARACTER_STEPS = 20;
/** Formulas have five times as many nodes of syntax for their length as other code, and each node gets a counter. */
const NODE_STEPS = 700;
const KEPT_LENGTH_MAX = 16_384;

/** The edition of ECMAScript that generated code may use, whatever later versions of Node accept. */
const edition = (): 2024 | 2026 => (hasNode26() ? 2026 : 2024);
const invalidCode = (): Error => new SyntaxError(`the code is not valid in ECMAScript ${edition()}`);

/** Each evaluation of a program generates the same sources again. */
const kept = new BoundedMap<string, { readonly nodes: number; readonly counted: string }>(512);

/** The source that an instrumented program evaluates in place of this one. */
export function countedSource(source: unknown): unknown {
  if (typeof source !== "string") return source;
  charge(COMPILATION_STEPS + CHARACTER_STEPS * source.length);
  countSizeSteps(2 * COMPILATION_STEPS + 6 * CHARACTER_STEPS * source.length);
  const known = kept.get(source);
  const nodes = known?.nodes ?? countCommonNodes(source, edition());
  if (nodes === undefined) throw invalidCode();
  chargeEngine(NODE_STEPS * nodes - 7 * CHARACTER_STEPS * source.length);
  const counted = known?.counted ?? instrument(source);
  if (source.length <= KEPT_LENGTH_MAX) kept.set(source, { nodes, counted });
  return counted;
}

/** An older Node refuses newer syntax before the source is counted, so a newer Node must not count it either. */
function generated(texts: readonly unknown[], make: () => object, counted: (made: object) => object): object {
  let before = { steps: 0, sizeSteps: 0 };
  let made: object | undefined;
  try {
    made = make();
    before = { steps: meter.steps, sizeSteps: meter.sizeSteps };
    return counted(made);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    if (made !== undefined) Object.assign(meter, before);
    chargeRefused(texts);
    throw invalidCode();
  }
}

/** Whichever parser has refused the code, the price is that of the slower one. */
function chargeRefused(texts: readonly unknown[]): void {
  for (const text of texts) if (typeof text === "string") chargeEngine(3 * CHARACTER_STEPS * text.length);
}

const natives = new Map<unknown, unknown>();

/** Puts a proxy in the place of a built-in. The proxy's `toString` gives the text of the built-in. */
export function replaceNative(
  owner: object,
  name: string,
  handler: ProxyHandler<FunctionConstructor>,
): object {
  return substituteNative(owner, name, new Proxy(Reflect.get(owner, name), handler));
}

/** As {@link replaceNative}, for any function. */
export function substituteNative(owner: object, name: string, value: object): object {
  natives.set(value, Reflect.get(owner, name));
  Object.defineProperty(owner, name, { value });
  return value;
}

/** Makes the constructors of functions instrument their code, and `toString` give a function's original text. */
export function instrumentGeneratedFunctions(): void {
  const evaluate = Reflect.get(globalThis, "eval") as (source: unknown) => object;
  const textOf = Function.prototype.toString;
  const counted = (made: object): object =>
    meter.isInstrumented
      ? Object.setPrototypeOf(evaluate(countedSource(`(${textOf.call(made)})`)), Object.getPrototypeOf(made))
      : made;
  const constructing: ProxyHandler<FunctionConstructor> = {
    apply: (native, _, args) => generated(args, () => native(...args), counted),
    construct: (...given) => generated(given[1], () => Reflect.construct(...given), counted),
  };
  Object.assign(globalThis, { Function: replaceNative(Function.prototype, "constructor", constructing) });
  for (const example of [function* () {}, async () => {}, async function* () {}])
    Object.setPrototypeOf(
      replaceNative(Object.getPrototypeOf(example), "constructor", constructing),
      Function,
    );
  replaceNative(Function.prototype, "toString", {
    apply: (_, self) => withoutInsertions(textOf.call(natives.get(self) ?? self)),
  });
}
