// In a counted call, a value that satisfies its schema's constraint is accepted without a run of the schema.
// Every refusal, and every output that differs from the value, still comes from the schema (docs/adr/metering.md).
import { type CheckedData, checkData } from "../checked-data.ts";
import { countsSizes } from "../function-guard.ts";
import { applySchema, type StandardSchema } from "../standard-schema.ts";
import { type Constraint, outputOf, satisfies } from "./constraint.ts";
import { zodConstraintOf } from "./zod-constraint.ts";

/** A schema belongs to one evaluation of its module, so all replicas count its reading in the same call. */
const constraints = new WeakMap<StandardSchema, { validate: unknown; constraint: Constraint | null }>();

function constraintOf(schema: StandardSchema): Constraint | null {
  if (!countsSizes() || !Object.hasOwn(schema, "_zod")) return null;
  const known = constraints.get(schema);
  const { validate } = schema["~standard"];
  if (known !== undefined) return known.validate === validate ? known.constraint : null;
  const constraint = zodConstraintOf(schema);
  constraints.set(schema, { validate, constraint });
  return constraint;
}

/** Whether the schema is known to accept the data as it is. */
export function fitsDirectly(schema: StandardSchema, data: CheckedData): boolean {
  const constraint = constraintOf(schema);
  return constraint !== null && satisfies(constraint, data);
}

/** As {@link applySchema}, for undefined or for plain data that the caller has just decoded or copied, and counted. */
export function applyToCopy(
  schema: StandardSchema,
  copy: unknown,
  subject: string,
  Failure?: new (message: string) => Error,
): unknown {
  const constraint = copy === undefined ? null : constraintOf(schema);
  return constraint !== null &&
    satisfies(constraint, checkData(copy, { dropsUndefined: false, isCounted: false }))
    ? outputOf(constraint, copy)
    : applySchema(schema, copy, subject, Failure);
}
