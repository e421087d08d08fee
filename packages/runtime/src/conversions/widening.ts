// Compares two JSON Schemas. The general question is too hard, so the answer is "no" for whatever these rules do not prove.
import { isDeepStrictEqual } from "node:util";
import type { JsonSchema } from "@destiny/core/service/values/standard-schema";

type Members = Readonly<Record<string, unknown>>;

/** Keywords that restrict no value. */
const ANNOTATIONS = new Set(
  "$schema $comment $id $defs id title description default examples deprecated readOnly writeOnly".split(" "),
);
/** The value of each other keyword is data, in which a word such as `title` is no annotation. */
const WITH_SCHEMAS = new Set(
  "items prefixItems anyOf oneOf allOf not additionalProperties propertyNames".split(" "),
);
const OBJECT_KEYWORDS = ["properties", "additionalProperties"];
/** Ends the comparison of schemas whose unions multiply. */
const STEPS_MAX = 100_000;

/**
 * Whether `after` takes every value of `before`, and keeps all its declared members. Members that `before` does not
 * mention count as absent, so a new member may be optional. Such a member must be new to all earlier versions too,
 * which holds because none may be dropped.
 */
export function widens(before: JsonSchema, after: JsonSchema): boolean {
  return isDeepStrictEqual(plain(before), plain(after)) && isDeepStrictEqual(defsOf(before), defsOf(after))
    ? true
    : new Comparison(before, after).takes(after, before);
}

class Comparison {
  readonly #before: JsonSchema;
  readonly #after: JsonSchema;
  /** The pairs whose comparison is running. A recursive schema meets them again inside a smaller value. */
  readonly #running: (readonly [unknown, unknown])[] = [];
  #steps = 0;

  constructor(before: JsonSchema, after: JsonSchema) {
    this.#before = before;
    this.#after = after;
  }

  takes(nextSchema: unknown, oldSchema: unknown): boolean {
    const next = resolved(nextSchema, this.#after);
    const old = resolved(oldSchema, this.#before);
    this.#steps += 1;
    if (next === undefined || old === undefined || this.#steps > STEPS_MAX) return false;
    if (this.#running.some(([one, other]) => one === next && other === old)) return true;
    this.#running.push([next, old]);
    const verdict = this.#takesResolved(keywordsOf(next), keywordsOf(old));
    this.#running.pop();
    return verdict;
  }

  #takesResolved(next: Members, old: Members): boolean {
    if (isSame(next, old)) return true;
    const cases = casesOf(old);
    if (cases !== undefined) return cases.every((each) => this.takes(next, each));
    // A library writes the empty schema also for a check that JSON Schema cannot express.
    if (Object.keys(next).length === 0) return false;
    const known = withFacts(old);
    const isUnion = "anyOf" in next || "oneOf" in next;
    if (known["type"] === "object" && !isUnion && !this.#takesMembers(next, known)) return false;
    return Object.keys(next).every((keyword) => this.#implies(keyword, next, known));
  }

  /** Whether all values of `old` satisfy one keyword of `next`. */
  #implies(keyword: string, next: Members, old: Members): boolean {
    const wanted = next[keyword];
    const simple = SIMPLE.get(keyword);
    if (simple !== undefined) return simple(wanted as never, old);
    if (OBJECT_KEYWORDS.includes(keyword))
      return old["type"] === "object" && !("anyOf" in next || "oneOf" in next);
    if (keyword === "items" || keyword === "prefixItems") return this.#takesItems(keyword, next, old);
    if (keyword === "propertyNames") return keyword in old && this.takes(wanted, old[keyword]);
    if (keyword === "anyOf") return listIn(wanted).some((each) => this.takes(each, old));
    if (keyword !== "oneOf") return isSame({ [keyword]: wanted }, { [keyword]: old[keyword] });
    const [only, ...more] = listIn(wanted).filter((each) => !this.#excludes(each, old));
    return more.length === 0 && only !== undefined && this.takes(only, old);
  }

  #takesMembers(next: Members, old: Members): boolean {
    if ("patternProperties" in next || "patternProperties" in old || "allOf" in old) return false;
    const [kept, had] = [next, old].map((each) => new Map(Object.entries(each["properties"] ?? {})));
    const others = next["additionalProperties"];
    const hadOthers = old["additionalProperties"];
    const othersTake = (schema: unknown): boolean =>
      others !== undefined && (isOpen(others) || this.takes(others, schema));
    const takesOld = ([name, schema]: [string, unknown]): boolean =>
      kept?.has(name) ? this.takes(kept.get(name), schema) : othersTake(schema);
    if (![...(had ?? [])].every(takesOld)) return false;
    if (hadOthers === false) return true;
    // A writer may have left a member in its value that the schema has ignored.
    if (hadOthers === undefined) return others === undefined || isOpen(others);
    const added = [...(kept ?? [])].filter(([name]) => !had?.has(name));
    return othersTake(hadOthers) && added.every(([, schema]) => this.takes(schema, hadOthers));
  }

  #takesItems(keyword: string, next: Members, old: Members): boolean {
    const first = listIn(next["prefixItems"]);
    const hadFirst = listIn(old["prefixItems"]);
    if (first.length !== hadFirst.length) return false;
    if (keyword === "items") return this.takes(next["items"], old["items"] ?? true);
    return first.every((each, at) => this.takes(each, hadFirst[at]));
  }

  /** Whether a branch of a discriminated union takes no value of `old`. */
  #excludes(branch: unknown, old: Members): boolean {
    const tags = Object(resolved(branch, this.#after)?.["properties"]);
    return listIn(old["required"]).some((name) => {
      const values = valuesOf(resolved(tags[String(name)], this.#after));
      const had = valuesOf(resolved(Object(old["properties"])[String(name)], this.#before));
      return old["type"] === "object" && values && had?.every((value) => !includes(values, value));
    });
  }
}

const atLeast = (keyword: string) => (bound: number, old: Members) => Number(old[keyword] ?? 0) >= bound;
const atMost = (keyword: string) => (bound: number, old: Members) => Number(old[keyword]) <= bound;

/** For each keyword without inner schemas: whether all values of `old` satisfy it. An absent bound is NaN. */
const SIMPLE = new Map<string, (wanted: never, old: Members) => boolean>(
  Object.entries({
    type: (types: string | string[], { type }: Members) =>
      [types].flat().some((each) => each === type || (each === "number" && type === "integer")),
    const: (value: unknown, old: Members) => "const" in old && isDeepStrictEqual(value, old["const"]),
    enum: (values: unknown[], old: Members) => "const" in old && includes(values, old["const"]),
    required: (names: string[], old: Members) =>
      names.every((name) => listIn(old["required"]).includes(name)),
    minimum: (bound: number, old: Members) =>
      Number(old["minimum"]) >= bound || Number(old["exclusiveMinimum"]) >= bound,
    maximum: (bound: number, old: Members) =>
      Number(old["maximum"]) <= bound || Number(old["exclusiveMaximum"]) <= bound,
    exclusiveMinimum: (bound: number, old: Members) =>
      Number(old["minimum"]) > bound || Number(old["exclusiveMinimum"]) >= bound,
    exclusiveMaximum: (bound: number, old: Members) =>
      Number(old["maximum"]) < bound || Number(old["exclusiveMaximum"]) <= bound,
    minLength: atLeast("minLength"),
    maxLength: atMost("maxLength"),
    minItems: atLeast("minItems"),
    maxItems: atMost("maxItems"),
  }),
);

/** Schemas that together have all values of a union or an enumeration; undefined for other schemas. */
function casesOf(schema: Members): readonly unknown[] | undefined {
  const { anyOf, oneOf, type, enum: values } = schema;
  if (Object.keys(schema).length === 1 && (anyOf ?? oneOf) !== undefined) return listIn(anyOf ?? oneOf);
  if (Array.isArray(values)) return values.map((value) => ({ const: value }));
  return Array.isArray(type) ? type.map((each) => ({ ...schema, type: each })) : undefined;
}

/** A schema with the keywords that follow from its one value. */
function withFacts(schema: Members): Members {
  const value = schema["type"] === "null" ? null : schema["const"];
  if (value === null) return { type: "null", const: null };
  if (typeof value === "boolean") return { type: "boolean", const: value };
  // Libraries count code units or code points.
  if (typeof value === "string")
    return { type: "string", const: value, minLength: [...value].length, maxLength: value.length };
  if (typeof value !== "number") return schema;
  return {
    type: Number.isInteger(value) ? "integer" : "number",
    const: value,
    minimum: value,
    maximum: value,
  };
}

const EVERYTHING: Members = {};
const NOTHING: Members = { enum: [] };

/** Follows a reference. Undefined if the schema is none that the comparison understands. */
function resolved(schema: unknown, root: JsonSchema): Members | undefined {
  if (typeof schema === "boolean") return schema ? EVERYTHING : NOTHING;
  if (typeof schema !== "object" || schema === null) return undefined;
  const { $ref, ...others } = keywordsOf(schema as Members);
  if ($ref === undefined) return schema as Members;
  const target = $ref === "#" ? root : Object(root["$defs"])[String($ref).replace("#/$defs/", "")];
  const isSimple =
    Object.keys(others).length === 0 && typeof target === "object" && !("$ref" in Object(target));
  return isSimple ? target : undefined;
}

function keywordsOf(schema: Members): Members {
  return Object.fromEntries(Object.entries(schema).filter(([keyword]) => !ANNOTATIONS.has(keyword)));
}

/** A schema without annotations at any depth. */
function plain(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(plain);
  if (typeof schema !== "object" || schema === null) return schema;
  const inner = ([keyword, value]: [string, unknown]): [string, unknown] => {
    if (keyword === "properties") return [keyword, plainEach(value)];
    return [keyword, WITH_SCHEMAS.has(keyword) ? plain(value) : value];
  };
  return Object.fromEntries(Object.entries(keywordsOf(schema as Members)).map(inner));
}

function plainEach(schemas: unknown): unknown {
  return Object.fromEntries(Object.entries(schemas ?? {}).map(([name, each]) => [name, plain(each)]));
}

function defsOf(root: JsonSchema): unknown {
  return plainEach(root["$defs"]);
}

/** Equal references may lead to different schemas. */
function isSame(one: Members, other: Members): boolean {
  return isDeepStrictEqual(plain(one), plain(other)) && !JSON.stringify(one).includes('"$ref"');
}

function isOpen(schema: unknown): boolean {
  return schema === true || isDeepStrictEqual(plain(schema), {});
}

function valuesOf(schema: Members | undefined): readonly unknown[] | undefined {
  if (schema !== undefined && "const" in schema) return [schema["const"]];
  return Array.isArray(schema?.["enum"]) ? schema["enum"] : undefined;
}

function includes(values: readonly unknown[], value: unknown): boolean {
  return values.some((each) => isDeepStrictEqual(each, value));
}

function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
