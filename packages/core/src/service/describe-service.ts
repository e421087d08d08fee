import type { Declarations } from "./call-context.ts";
import type { FunctionParts } from "./checked-function.ts";
import type { ServiceId } from "./service.ts";
import type { FunctionDescription, ServiceDescription } from "./service-description.ts";
import { applySchema, jsonSchemaOf, type StandardSchema } from "./standard-schema.ts";

/** Describes a service that `defineService` made. */
export function describeService(
  { name, version }: ServiceId,
  { commands, queries, events }: Declarations,
): ServiceDescription {
  return {
    name,
    version,
    functions: [...describeAll("command", commands), ...describeAll("query", queries)],
    events: Array.from(events, ([type, schema]) => {
      const data = schema && jsonSchemaOf(schema, "output");
      return { type, ...(data !== undefined && { data }) };
    }),
  };
}

function describeAll(
  kind: FunctionDescription["kind"],
  functions: ReadonlyMap<string, FunctionParts>,
): FunctionDescription[] {
  return Array.from(functions, ([name, { schema }]) => {
    const input = schema && jsonSchemaOf(schema, "input");
    const needsArgument = schema !== undefined && !acceptsUndefined(schema);
    return {
      name,
      kind,
      ...(input !== undefined && { arguments: input }),
      ...(needsArgument && { needsArgument }),
    };
  });
}

function acceptsUndefined(schema: StandardSchema): boolean {
  try {
    applySchema(schema, undefined, "no argument");
    return true;
  } catch {
    return false;
  }
}
