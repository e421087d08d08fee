import { countSize } from "./function-guard.ts";
import { SIZE_STEPS } from "./work.ts";

/**
 * The part of Standard Schema (https://standardschema.dev) that Destiny uses. Zod, Valibot and ArkType
 * implement this interface.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => Verdict<Output> | PromiseLike<Verdict<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Verdict<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The interface Standard JSON Schema, by which a schema can also describe itself as a JSON Schema. */
interface Convertible {
  readonly jsonSchema?: Readonly<Record<"input" | "output", (options: object) => JsonSchema>>;
}

/** What an error is about. A function makes the text only if there is an error. */
type Subject = string | (() => string);

/** A client chooses the keys in a path, so a message shows only the beginning of a long key. */
const KEY_SHOWN_MAX = 60;

/**
 * Options for each schema library, so that it leaves out the parts that JSON Schema cannot express instead of
 * throwing.
 */
const LENIENT: Readonly<Record<string, object>> = {
  zod: { unrepresentable: "any" },
  arktype: { fallback: ({ base }: { base: unknown }) => base },
  valibot: { errorMode: "ignore" },
};

/** Whether the value is a Standard Schema. The schemas of ArkType are functions. */
export function isSchema(value: unknown): value is StandardSchema {
  return typeof (value as Partial<StandardSchema> | null | undefined)?.["~standard"]?.validate === "function";
}

/**
 * Throws a TypeError if the value is not a Standard Schema, or is marked as async, as Valibot marks its async
 * schemas.
 */
export function checkSchema(value: unknown, what: string): void {
  if (!isSchema(value)) {
    throw new TypeError(`${what} must be a Standard Schema, such as z.object({ … }) of Zod 3.24 or newer`);
  }
  if ("async" in value && value.async === true) {
    throw new TypeError(`${what} is an async schema: a service cannot wait, so use only synchronous checks`);
  }
}

/**
 * Returns the schema's output for a value. Otherwise throws a `Failure` whose message has the subject, the
 * member and the first complaint of the schema, as in `bid: escrow: expected a number`.
 */
export function applySchema(
  schema: StandardSchema,
  value: unknown,
  subject: Subject,
  Failure: new (message: string) => Error = Error,
): unknown {
  const verdict = schema["~standard"].validate(value);
  if ("then" in verdict) {
    verdict.then(undefined, () => undefined);
    // Zod also answers with a promise when a synchronous check throws.
    throw new Error(
      `${textOf(subject)}: the schema is async, or one of its checks threw: use only synchronous checks that return`,
    );
  }
  if (!verdict.issues) return verdict.value;
  const [{ message, path = [] } = { message: "is invalid" }] = verdict.issues;
  if (typeof message === "string") countSize(SIZE_STEPS.measuredByte * message.length);
  throw new Failure([textOf(subject), ...(path.length === 0 ? [] : [memberAt(path)]), message].join(": "));
}

function textOf(subject: Subject): string {
  return typeof subject === "string" ? subject : subject();
}

function memberAt(path: NonNullable<Issue["path"]>): string {
  let member = "";
  for (const step of path) {
    countSize(SIZE_STEPS.listedKey);
    const key = typeof step === "object" ? step.key : step;
    if (typeof key === "number") member += `[${key}]`;
    else member += `${member === "" ? "" : "."}${String(key).slice(0, KEY_SHOWN_MAX)}`;
  }
  return member;
}

/**
 * The JSON Schema of what a schema takes or gives, as plain data. Undefined if the schema's library cannot
 * make one.
 */
export function jsonSchemaOf(schema: StandardSchema, side: "input" | "output"): JsonSchema | undefined {
  const standard = schema["~standard"];
  try {
    const options = { target: "draft-2020-12", libraryOptions: LENIENT[standard.vendor] };
    const converted = (standard as Convertible).jsonSchema?.[side](options);
    return converted === undefined ? undefined : (JSON.parse(JSON.stringify(converted)) as JsonSchema);
  } catch {
    return undefined;
  }
}

/** A JSON Schema of draft 2020-12, as plain data. */
export type JsonSchema = { readonly [keyword: string]: unknown };
