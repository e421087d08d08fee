// Reads each schema once. Reading runs the schema's library and is counted, so all replicas must first ask for a
// schema at the same point of an evaluation of its module.
import type { Json } from "../checked-data.ts";
import type { StandardSchema } from "../standard-schema.ts";
import type { Constraint } from "./constraint.ts";
import { type CompiledConstraint, compileConstraint } from "./constraint-compiler.ts";
import { zodConstraintOf } from "./zod-constraint.ts";

interface Reading {
  readonly validate: unknown;
  readonly constraint: Constraint | null;
  compiled: CompiledConstraint | undefined;
}

const readings = new WeakMap<StandardSchema, Reading>();

/** Undefined if the schema is not Zod's, or if the program has replaced its `validate` since the reading. */
function readingOf(schema: StandardSchema): Reading | undefined {
  if (!Object.hasOwn(schema, "_zod")) return undefined;
  const known = readings.get(schema);
  const { validate } = schema["~standard"];
  if (known !== undefined) return known.validate === validate ? known : undefined;
  const reading = { validate, constraint: zodConstraintOf(schema), compiled: undefined };
  readings.set(schema, reading);
  return reading;
}

/** What the schema demands. Null if only its library can check it. */
export function constraintOf(schema: StandardSchema): Constraint | null {
  return readingOf(schema)?.constraint ?? null;
}

/** The code for {@link constraintOf} this schema. */
export function compiledOf(schema: StandardSchema): CompiledConstraint | null {
  const reading = readingOf(schema);
  if (reading === undefined || reading.constraint === null) return null;
  reading.compiled ??= compileConstraint(reading.constraint);
  return reading.compiled;
}

/** The `check` of {@link compiledOf} this schema. */
export function compiledCheckOf(schema: StandardSchema): ((value: Json) => boolean) | null {
  return compiledOf(schema)?.check ?? null;
}
