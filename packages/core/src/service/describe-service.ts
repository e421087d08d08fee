import type { FunctionParts } from "./checked-function.ts";
import type { DeclaredRefusal } from "./refusal.ts";
import type { ServiceId } from "./service.ts";
import type { FunctionDescription, JsonSchema, ServiceDescription } from "./service-description.ts";
import { applySchema, jsonSchemaOf, type StandardSchema } from "./standard-schema.ts";
import { type Contract, contractsUpTo, kindOf } from "./versions/contract.ts";

/** Describes a service that `defineService` made. */
export function describeService(
  { name, version }: ServiceId,
  { contract, refusals }: { readonly contract: Contract; readonly refusals: readonly DeclaredRefusal[] },
): ServiceDescription {
  const { commands, queries, events } = contract;
  const formerFunctions = formerFunctionsOf(contract);
  return {
    name,
    version,
    functions: [...describeAll("command", commands), ...describeAll("query", queries)],
    events: Array.from(events, ([type, schema]) => ({ type, ...describeData(schema) })),
    ...(refusals.length > 0 && {
      refusals: refusals.map(({ code, schema }) => ({ code, ...describeData(schema) })),
    }),
    ...(formerFunctions.length > 0 && { formerFunctions }),
  };
}

function describeData(schema: StandardSchema | undefined): { readonly data?: JsonSchema } {
  const data = schema && jsonSchemaOf(schema, "output");
  return data === undefined ? {} : { data };
}

function formerFunctionsOf(contract: Contract): Pick<FunctionDescription, "name" | "kind">[] {
  return contractsUpTo(contract)
    .reverse()
    .flatMap(({ commands, queries }) => [
      ...Array.from(commands.keys(), (name) => ({ name, kind: "command" as const })),
      ...Array.from(queries.keys(), (name) => ({ name, kind: "query" as const })),
    ])
    .filter(({ name }) => kindOf(contract, name) === undefined)
    .filter(({ name }, index, all) => all.findIndex((each) => each.name === name) === index);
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
