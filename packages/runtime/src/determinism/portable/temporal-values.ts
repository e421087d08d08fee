// Takes values from a service to the library of `Temporal`, and back. Neither gets an object of the other.
import { CALLER_TEXT } from "@destiny/core/service/values/failure-text";
import type { TemporalLibrary } from "./temporal-library.ts";

/** How `Temporal` counts its work. The library's caches and its loading count nothing. */
export interface TemporalMeter {
  count(steps: number): void;
  /** Runs the library, which may call a service's getters. */
  nest<Result>(run: () => Result): Result;
  /** Is told of new built-ins, which count their own work. */
  onMade(builtIns: readonly object[]): void;
}

/** The patterns of the library can take a time that grows faster than the text. */
const TEMPORAL_TEXT_MAX = 256;
/** Far above the nanoseconds of the last instant. The library would print a larger number in its message. */
const BIG_INTEGER_MAX = 1n << 128n;
const STEPS = { text: 100, character: 12, member: 40, object: 300, error: 2_000 } as const;
const CONVERSIONS: readonly PropertyKey[] = [Symbol.toPrimitive, "toString", "valueOf"];
const ERRORS = { RangeError, TypeError, SyntaxError };

function errorOf(name: keyof typeof ERRORS, message: string): Error {
  // Unlike V8's messages, these are equal at all replicas, so the caller may get them.
  return Object.defineProperty(new ERRORS[name](message), CALLER_TEXT, { value: `Temporal: ${message}` });
}

/** The objects of `Temporal` that one realm has, each of which stands for an object of the library. */
export class TemporalValues {
  readonly #library: TemporalLibrary;
  readonly #meter: TemporalMeter;
  readonly #inner = new WeakMap<object, object>();
  /** The service's prototype for each of the library's. */
  readonly #prototypes = new Map<object, object>();

  constructor(library: TemporalLibrary, meter: TemporalMeter) {
    this.#library = library;
    this.#meter = meter;
  }

  /** Makes a service's class stand for one of the library. */
  pair(inner: { prototype: object }, outer: { prototype: object }): void {
    this.#prototypes.set(inner.prototype, outer.prototype);
  }

  /** Calls a function of the library, at a price that its texts and objects add to. */
  call(steps: number, inner: object, self: unknown, args: readonly unknown[]): unknown {
    const own = this.#inner.get(self as object);
    const result = this.#run(steps, args, (given) => Reflect.apply(inner as () => unknown, own, given));
    if (typeof result !== "object" || result === null) return result;
    return this.#hold(Object.create(this.#prototypes.get(Object.getPrototypeOf(result)) ?? null), result);
  }

  /** Makes a new object of a service stand for a new one of the library. */
  construct(steps: number, Inner: TemporalLibrary["classes"][string], made: object, args: unknown[]): void {
    this.#hold(
      made,
      this.#run(steps, args, (given) => new Inner(...given)),
    );
  }

  #hold(made: object, inner: object): object {
    this.#meter.count(STEPS.object);
    this.#inner.set(made, inner);
    return made;
  }

  #run<Result>(steps: number, args: readonly unknown[], run: (given: unknown[]) => Result): Result {
    this.#meter.count(steps);
    try {
      return this.#meter.nest(() => run(args.map((each) => this.#inward(each))));
    } catch (thrown) {
      const refusal = this.#library.refusalIn(thrown);
      if (refusal === undefined) throw thrown;
      this.#meter.count(STEPS.error);
      throw errorOf(refusal.name, refusal.message);
    }
  }

  #inward(value: unknown): unknown {
    if (typeof value === "string") {
      if (value.length > TEMPORAL_TEXT_MAX)
        throw errorOf("RangeError", `A text may have at most ${TEMPORAL_TEXT_MAX} characters`);
      this.#meter.count(STEPS.text + STEPS.character * value.length);
    } else if (typeof value === "bigint" && (value > BIG_INTEGER_MAX || value < -BIG_INTEGER_MAX))
      throw errorOf("RangeError", "Out-of-bounds date");
    if (Object(value) !== value) return value;
    return this.#inner.get(value as object) ?? new Proxy({}, { get: (_, key) => this.#read(value, key) });
  }

  /** The library reads fields and options, and converts objects to texts and numbers. */
  #read(owner: unknown, key: PropertyKey): unknown {
    this.#meter.count(STEPS.member);
    const member: unknown = Reflect.get(owner as object, key);
    if (typeof member !== "function" || !CONVERSIONS.includes(key)) return this.#inward(member);
    return (...hint: unknown[]) => this.#inward(Reflect.apply(member, owner, hint));
  }
}
