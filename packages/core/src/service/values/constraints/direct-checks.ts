// In a counted call, a value that satisfies its schema's constraint is accepted without a run of the schema.
// Every refusal, and every output that differs from the value, still comes from the schema
// (packages/runtime/src/realm/README.md#metering).
import type { Json } from "../checked-data.ts";
import { countsSizes } from "../function-guard.ts";
import { applySchema, type StandardSchema } from "../standard-schema.ts";
import { compiledOf } from "./compiled-check.ts";

/** As {@link applySchema}, for undefined or for plain data that the caller has just decoded or copied, and counted. */
export function applyToCopy(
  schema: StandardSchema,
  copy: unknown,
  subject: string,
  Failure?: new (message: string) => Error,
): unknown {
  const compiled = copy === undefined || !countsSizes() ? null : compiledOf(schema);
  return compiled?.check(copy as Json)
    ? compiled.output(copy as Json)
    : applySchema(schema, copy, subject, Failure);
}
