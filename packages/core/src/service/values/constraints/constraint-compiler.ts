// Writes one function for each object and list of a constraint, so that V8 sees one shape at each access.
// The order of the checks decides the counted work of a value that fails, so a change of it needs a feature level.
import { countKeys, type Json } from "../checked-data.ts";
import { countSize } from "../function-guard.ts";
import { GeneratedCode } from "../generated-code.ts";
import { objectKeysOf } from "../object-keys.ts";
import { SIZE_STEPS } from "../work.ts";
import { type Constraint, hasFormat, hasLength, isWithin, type Member } from "./constraint.ts";

/** The functions of a constraint. They take plain data that no program has held: a new copy, or parsed JSON. */
export interface CompiledConstraint {
  /** If true, the schema would give an equal value. If false, only the schema can decide. Counts its work. */
  readonly check: (value: Json) => boolean;
  /** The schema's output for a value that has passed `check`: objects have their keys in the declared order. */
  readonly output: (value: Json) => unknown;
}

type JsonObject = Readonly<Record<string, Json>>;

const IS_OBJECT = 'typeof value === "object" && value !== null && !Array.isArray(value)';

/** Compiles a constraint. That takes about as long as reading it, and is not counted. */
export function compileConstraint(constraint: Constraint): CompiledConstraint {
  const code = new GeneratedCode();
  const check = checkFunction(code, constraint);
  const output = outputFunction(code, constraint);
  return code.evaluate(`{ check: ${check}, output: ${output} }`) as CompiledConstraint;
}

function checkFunction(code: GeneratedCode, constraint: Constraint): string {
  return code.declare("value", [`return ${checkOf(code, constraint, "value")};`]);
}

/** An expression that checks the variable `value`. */
function checkOf(code: GeneratedCode, constraint: Constraint, value: string): string {
  const typed = (type: string, test: unknown, demand: unknown): string =>
    `(typeof ${value} === "${type}" && ${code.value(test)}(${code.value(demand)}, ${value}))`;
  switch (constraint.kind) {
    case "any":
      return "true";
    case "number":
      return typed("number", isWithin, constraint.bounds);
    case "text":
      return typed("string", hasLength, constraint.bounds);
    case "format":
      return typed("string", hasFormat, constraint.schema);
    case "listed":
      return `${code.value(constraint.values)}.has(${value})`;
    case "nullable":
      return `(${value} === null || ${checkOf(code, constraint.inner, value)})`;
    case "union": {
      const options = constraint.parts.map((part) => checkOf(code, part, value));
      return `(${counting(code, SIZE_STEPS.member * options.length)}, ${[...options, "false"].join(" || ")})`;
    }
    default:
      return `${code.declare("value", containerCheck(code, constraint))}(${value})`;
  }
}

function containerCheck(code: GeneratedCode, constraint: Constraint): string[] {
  switch (constraint.kind) {
    case "object":
      return objectCheck(code, constraint.sorted);
    case "list":
      return [
        "if (!Array.isArray(value)) return false;",
        `if (!${code.value(isWithin)}(${code.value(constraint.bounds)}, value.length)) return false;`,
        `${counting(code, `${SIZE_STEPS.item} * value.length`)};`,
        `for (const item of value) if (!${checkOf(code, constraint.item, "item")}) return false;`,
        "return true;",
      ];
    case "record": {
      const checks = [constraint.key, constraint.item].map((part) => checkFunction(code, part));
      return [`return ${IS_OBJECT} && ${code.value(isRecord)}(value, ${checks.join()});`];
    }
    default: {
      const { parts } = constraint as Extract<Constraint, { parts: unknown }>;
      return [
        `if (!Array.isArray(value) || value.length !== ${parts.length}) return false;`,
        `${counting(code, SIZE_STEPS.member * parts.length)};`,
        ...parts.map((part, at) => `if (!${checkOf(code, part, `value[${at}]`)}) return false;`),
        "return true;",
      ];
    }
  }
}

/** Members are checked in the order of their keys, up to the first key that the schema lacks. */
function objectCheck(code: GeneratedCode, sorted: readonly Member[]): string[] {
  const checks = sorted.map(({ constraint, isOptional }, at) => {
    const check = `(m${at} === undefined ? ${isOptional} : ${checkOf(code, constraint, `m${at}`)})`;
    return `if (end === ${at} || !${check}) return false;`;
  });
  return [
    `if (!(${IS_OBJECT})) return false;`,
    `${counting(code, SIZE_STEPS.member * sorted.length)};`,
    "let unknown = 0;",
    "for (const key in value) unknown += 1;",
    ...sorted.map(
      ({ key }, at) => `const m${at} = value[${code.name(key)}]; if (m${at} !== undefined) unknown -= 1;`,
    ),
    `const end = unknown === 0 ? -1 : ${code.value(placeOfUnknownKey)}(value, ${code.value(sorted)});`,
    ...checks,
    "return unknown === 0;",
  ];
}

function counting(code: GeneratedCode, steps: number | string): string {
  return `${code.value(countSize)}(${steps})`;
}

/** How many members come before the first key of the value that is no member. */
function placeOfUnknownKey(value: JsonObject, sorted: readonly Member[]): number {
  const keys = objectKeysOf(Object.keys(value)).sorted;
  let next = 0;
  return sorted.findIndex(({ key }) => {
    if (keys[next] !== key) return (keys[next] as string) < key;
    next += 1;
    return false;
  });
}

function isRecord(
  value: JsonObject,
  isKey: (key: Json) => boolean,
  isItem: (item: Json) => boolean,
): boolean {
  // Zod tells a record from an instance by the member `constructor`.
  if (Object.hasOwn(value, "constructor")) return false;
  const keys = objectKeysOf(Object.keys(value)).sorted;
  countSize(SIZE_STEPS.item * keys.length);
  if (!keys.every(isKey)) return false;
  countSize(SIZE_STEPS.item * keys.length);
  return keys.every((key) => isItem(value[key] as Json));
}

function outputFunction(code: GeneratedCode, constraint: Constraint): string {
  return code.declare("value", [`return ${outputOf(code, constraint, "value")};`]);
}

/** An expression for the output of the expression `value`. */
function outputOf(code: GeneratedCode, constraint: Constraint, value: string): string {
  switch (constraint.kind) {
    case "nullable":
      return `(${value} === null ? null : ${outputOf(code, constraint.inner, value)})`;
    case "list":
      return `${value}.map(${outputFunction(code, constraint.item)})`;
    case "tuple":
      return `[${constraint.parts.map((part, at) => outputOf(code, part, `${value}[${at}]`)).join()}]`;
    case "record":
      return `${code.value(recordOutput)}(${value}, ${outputFunction(code, constraint.item)})`;
    case "object":
      return `${code.declare("value", objectOutput(code, constraint.declared))}(${value})`;
    default:
      return value;
  }
}

function objectOutput(code: GeneratedCode, declared: readonly Member[]): string[] {
  const assignments = declared.map(({ key, constraint, isOptional }) => {
    const member = `value[${code.name(key)}]`;
    const assignment = `output[${code.name(key)}] = ${outputOf(code, constraint, member)};`;
    return isOptional ? `if (${member} !== undefined) ${assignment}` : assignment;
  });
  return ["const output = {};", ...assignments, "return output;"];
}

function recordOutput(value: JsonObject, outputOfItem: (item: Json) => unknown): unknown {
  const keys = Object.keys(value);
  countKeys(keys);
  const output: Record<string, unknown> = {};
  for (const key of keys) output[key] = outputOfItem(value[key] as Json);
  return output;
}
