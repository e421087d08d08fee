import type { FunctionParts } from "../calling/checked-function.ts";
import type { ServiceId } from "../interface/service.ts";
import type { FunctionDescription, ServiceDescription } from "../interface/service-description.ts";
import { sealedPlacesOf } from "../values/declared/sealed-places.ts";
import type { DeclaredRefusal } from "../values/refusal.ts";
import type { JsonSchema } from "../values/standard-schema.ts";
import { applySchema, jsonSchemaOf, type StandardSchema } from "../values/standard-schema.ts";
import { type Contract, contractsUpTo, kindOf } from "../versions/contract.ts";
import { uploadChecksOf } from "./taken-uploads.ts";

interface DescribedParts {
  readonly contract: Contract;
  readonly refusals: readonly DeclaredRefusal[];
  readonly roles?: readonly string[] | undefined;
  readonly attachments?: unknown;
}

/** Describes a service that `defineService` made. */
export function describeService(
  { name, version }: ServiceId,
  { contract, refusals, roles, attachments }: DescribedParts,
  isGuarded: boolean,
): ServiceDescription {
  const { commands, queries, events } = contract;
  const formerFunctions = formerFunctionsOf(contract);
  const internalCommands = [...commands].filter(([, { isInternal }]) => isInternal).map(([each]) => each);
  return {
    name,
    version,
    functions: [...describeAll("command", commands), ...describeAll("query", queries)],
    events: Array.from(events, ([type, schema]) => ({ type, ...describeData(schema) })),
    ...(roles && { roles: [...roles] }),
    ...(refusals.length > 0 && {
      refusals: refusals.map(({ code, schema }) => ({ code, ...describeData(schema) })),
    }),
    ...(internalCommands.length > 0 && { internalCommands }),
    ...(formerFunctions.length > 0 && { formerFunctions }),
    ...(attachments !== undefined && uploadChecksOf(commands, isGuarded)),
  };
}

function describeData(schema: StandardSchema | undefined): { readonly data?: JsonSchema } {
  const data = schema && jsonSchemaOf(schema, "output");
  return data === undefined ? {} : { data };
}

function formerFunctionsOf(contract: Contract): NonNullable<ServiceDescription["formerFunctions"]> {
  return contractsUpTo(contract)
    .reverse()
    .flatMap(({ commands, queries }) => [
      ...callable(commands).map(([name, { schema }]) => ({ name, kind: "command" as const, schema })),
      ...Array.from(queries, ([name, { schema }]) => ({ name, kind: "query" as const, schema })),
    ])
    .filter(({ name }) => kindOf(contract, name) === undefined)
    .filter(({ name }, index, all) => all.findIndex((each) => each.name === name) === index)
    .map(({ name, kind, schema }) => ({ name, kind, ...describeSealed(schema) }));
}

function describeAll(
  kind: FunctionDescription["kind"],
  functions: ReadonlyMap<string, FunctionParts>,
): FunctionDescription[] {
  return callable(functions).map(([name, { schema, resultSchema, roles }]) => {
    const input = schema && jsonSchemaOf(schema, "input");
    const needsArgument = schema !== undefined && outputOfUndefined(schema) === "refused";
    const result = resultSchema && jsonSchemaOf(resultSchema, "output");
    const mayReturnNothing = resultSchema !== undefined && outputOfUndefined(resultSchema) === "nothing";
    return {
      name,
      kind,
      ...(roles && { roles: [...roles] }),
      ...(input !== undefined && { arguments: input }),
      ...(needsArgument && { needsArgument }),
      ...describeSealed(schema),
      ...(result !== undefined && { result }),
      ...(mayReturnNothing && { mayReturnNothing }),
    };
  });
}

function describeSealed(schema: StandardSchema | undefined): Pick<FunctionDescription, "sealed"> {
  const sealed = schema === undefined ? [] : sealedPlacesOf(schema);
  return sealed.length === 0 ? {} : { sealed };
}

function callable(functions: ReadonlyMap<string, FunctionParts>): [string, FunctionParts][] {
  return [...functions].filter(([, { isInternal }]) => isInternal !== true);
}

function outputOfUndefined(schema: StandardSchema): "refused" | "nothing" | "default" {
  try {
    return applySchema(schema, undefined, "no value") === undefined ? "nothing" : "default";
  } catch {
    return "refused";
  }
}
