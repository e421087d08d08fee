// Reads the definitions that Zod keeps in `_zod.def`. One class, check or option that is not listed here leaves the
// whole schema to Zod. The lists decide the counted work, so a change to them needs a new feature level.
import { countSize } from "../function-guard.ts";
import type { StandardSchema } from "../standard-schema.ts";
import type { Bounds, Constraint } from "./constraint.ts";
import {
  hasOriginalFunctions,
  hasOriginalValidate,
  hasUnknownHook,
  type ZodInstance,
} from "./zod-functions.ts";

/** A schema or a check. Each class has only some members of `def`. */
interface Zod extends StandardSchema {
  readonly _zod: Omit<ZodInstance["_zod"], "def"> & {
    readonly version: { readonly major: number; readonly minor: number };
    readonly values: ReadonlySet<unknown>;
    readonly def: Record<"innerType" | "element" | "keyType" | "valueType", Zod> &
      Record<"options" | "items", readonly Zod[]> &
      Record<"value" | "minimum" | "maximum" | "length" | "inclusive", unknown> & {
        readonly type: string;
        readonly check?: string;
        readonly format?: string;
        readonly checks?: readonly Zod[];
        readonly shape: Readonly<Record<string, Zod>>;
      };
  };
}

/** The minor versions of Zod 4 for which the lists hold. */
const ZOD_MINORS = { oldest: 6, newest: 7 } as const;

/** The size steps for reading one schema or check. */
const READING_STEPS = 400;
const PARTS_MAX = 1_024;
/** This also ends the reading of a recursive schema. */
const LEVELS_MAX = 16;
const UNLISTED = new Error("the schema has a part that only its library can check");

/** These options matter only for a value that fails a check. */
const COMMON_OPTIONS = ["type", "check", "checks", "error", "abort", "when"];
/** The further options of each class. */
const OPTIONS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    Any: [],
    Unknown: [],
    Boolean: [],
    Null: [],
    String: [],
    Number: [],
    NumberFormat: ["format"],
    Enum: ["entries"],
    Literal: ["values"],
    Union: ["options"],
    Optional: ["innerType"],
    Nullable: ["innerType"],
    Default: ["innerType", "defaultValue"],
    Object: ["shape", "catchall"],
    Record: ["keyType", "valueType"],
    Array: ["element"],
    Tuple: ["items", "rest"],
    CheckGreaterThan: ["value", "inclusive"],
    CheckLessThan: ["value", "inclusive"],
    CheckMinLength: ["minimum"],
    CheckMaxLength: ["maximum"],
    CheckLengthEquals: ["length"],
  }),
);
const NUMBER_CHECKS = ["NumberFormat", "CheckGreaterThan", "CheckLessThan"];
const LENGTH_CHECKS = ["CheckMinLength", "CheckMaxLength", "CheckLengthEquals"];
const BOOLEANS: ReadonlySet<unknown> = new Set([false, true]);

/** Null unless the schema is of a known version of Zod, and has only listed parts with their original functions. */
export function zodConstraintOf(schema: StandardSchema): Constraint | null {
  if (!Object.hasOwn(schema, "_zod")) return null;
  try {
    demand(!hasUnknownHook());
    const constraint = new Reader().read(schema as Zod, 0);
    return hasOriginalValidate(schema as Zod) ? constraint : null;
  } catch {
    // Zod reports the error of a shape's getter, and a call at its limit fails at the next step.
    return null;
  }
}

class Reader {
  #parts = 0;

  read(schema: Zod, level: number): Constraint {
    const constraint = this.#readDefinition(schema, level);
    const { def } = schema._zod;
    if (constraint.kind === "format" && constraint.schema === schema) demand(hasOriginalValidate(schema));
    else demand([schema, ...(def.checks ?? [])].every(hasOriginalFunctions));
    return constraint;
  }

  #readDefinition(schema: Zod, level: number): Constraint {
    const { def, version } = schema._zod;
    this.#parts += 1;
    demand(this.#parts <= PARTS_MAX && level <= LEVELS_MAX && isKnown(version));
    const checks = [...(def.check === undefined ? [] : [schema]), ...(def.checks ?? [])];
    countSize(READING_STEPS * (1 + checks.length));
    if (def.type === "string" && checks.some(isFormat)) {
      demand(checks.every((check) => isFormat(check) || LENGTH_CHECKS.includes(classOf(check))));
      return { kind: "format", schema };
    }
    const inner = (part: Zod): Constraint => this.read(part, level + 1);
    switch (classOf(schema)) {
      case "Number":
      case "NumberFormat":
        return { kind: "number", bounds: boundsOf(checks, NUMBER_CHECKS) };
      case "String":
        return { kind: "text", bounds: boundsOf(checks, LENGTH_CHECKS) };
      case "Array":
        return { kind: "list", item: inner(def.element), bounds: boundsOf(checks, LENGTH_CHECKS) };
      default:
        demand(checks.length === 0);
        return withoutChecks(schema, inner);
    }
  }
}

/** Another minor version may give the same definition another meaning. */
function isKnown({ major, minor }: Zod["_zod"]["version"]): boolean {
  return major === 4 && minor >= ZOD_MINORS.oldest && minor <= ZOD_MINORS.newest;
}

function withoutChecks(schema: Zod, inner: (part: Zod) => Constraint): Constraint {
  const { def } = schema._zod;
  switch (classOf(schema)) {
    case "Any":
    case "Unknown":
      return { kind: "any" };
    case "Boolean":
      return { kind: "listed", values: BOOLEANS };
    case "Null":
    case "Enum":
    case "Literal":
      return { kind: "listed", values: schema._zod.values };
    case "Optional":
    case "Default":
      return inner(def.innerType);
    case "Nullable":
      return { kind: "nullable", inner: inner(def.innerType) };
    case "Union": {
      // The first option that accepts a value gives the output, so no option may change a value.
      const parts = def.options.map(inner);
      demand(parts.every(({ kind }) => kind === "number" || kind === "text" || kind === "listed"));
      return { kind: "union", parts };
    }
    case "Tuple":
      return { kind: "tuple", parts: def.items.map(inner) };
    case "Record":
      // A record must have all keys of an enum.
      demand(def.keyType._zod.def.type === "string");
      return { kind: "record", key: inner(def.keyType), item: inner(def.valueType) };
    case "Object":
      return objectOf(def.shape, inner);
    default:
      throw UNLISTED;
  }
}

function objectOf(shape: Readonly<Record<string, Zod>>, inner: (part: Zod) => Constraint): Constraint {
  demand(Object.getOwnPropertySymbols(shape).length === 0);
  const declared = Object.entries(shape).map(([key, member]) => {
    // Zod would find the inherited member in place of an absent one.
    demand(!(key in Object.prototype));
    return { key, constraint: inner(member), isOptional: mayBeAbsent(member) };
  });
  return { kind: "object", declared, sorted: [...declared].sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

/** `optin` is "defaulted" if Zod fills in an absent member. */
function mayBeAbsent({ _zod: zod }: Zod): boolean {
  if (zod.def.type === "nullable") return mayBeAbsent(zod.def.innerType);
  return zod.def.type === "optional" && Reflect.get(zod, "optin") === "optional";
}

function boundsOf(checks: readonly Zod[], allowed: readonly string[]): Bounds {
  const bounds = { min: -Infinity, max: Infinity, above: -Infinity, below: Infinity, isWhole: false };
  for (const check of checks) {
    demand(allowed.includes(classOf(check)));
    narrow(bounds, check);
  }
  return bounds;
}

function narrow(bounds: Bounds, check: Zod): void {
  const { value, inclusive, minimum, maximum, length, format } = check._zod.def;
  const set = (name: "min" | "max" | "above" | "below", bound: unknown): void => {
    demand(typeof bound === "number");
    bounds[name] = (name === "min" || name === "above" ? Math.max : Math.min)(bounds[name], bound);
  };
  switch (classOf(check)) {
    case "CheckGreaterThan":
      return set(inclusive ? "min" : "above", value);
    case "CheckLessThan":
      return set(inclusive ? "max" : "below", value);
    case "CheckMinLength":
      return set("min", minimum);
    case "CheckMaxLength":
      return set("max", maximum);
    case "CheckLengthEquals":
      set("min", length);
      return set("max", length);
    default:
      demand(format === "safeint");
      bounds.isWhole = true;
  }
}

/** Whether the check is one of Zod's own for texts, such as a pattern. It runs none of the program's functions. */
function isFormat({ _zod: { def } }: Zod): boolean {
  return def.check === "string_format" && !("fn" in def);
}

/** Throws unless the class and all its options are listed. */
function classOf({ _zod: { constr, def } }: Zod): string {
  const prefix = ["ZodMini", "Zod", "$Zod"].find((each) => constr.name.startsWith(each));
  const name = prefix === undefined ? "" : constr.name.slice(prefix.length);
  const options = OPTIONS.get(name);
  demand(options !== undefined);
  demand(Object.keys(def).every((key) => COMMON_OPTIONS.includes(key) || options.includes(key)));
  return name;
}

function demand(isListed: boolean): asserts isListed {
  if (!isListed) throw UNLISTED;
}
