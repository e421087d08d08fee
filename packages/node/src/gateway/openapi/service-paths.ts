import type { FunctionDescription, JsonSchema } from "@destiny/core/service/service-description";
import type { ServiceFacts } from "../backend/service-facts.ts";
import {
  dataOperation,
  errorResponse,
  jsonBody,
  objectOf,
  type Part,
  type PathsAndSchemas,
  parameter,
  READ_PARAMETERS,
  STRING_SCHEMA,
  schemaRef,
  streamOperation,
} from "./parts.ts";

/** The OpenAPI paths and schemas for the calls and events of a user's service. */
export function servicePaths({ functions, events, hasApplications }: ServiceFacts): PathsAndSchemas {
  const schemas: Record<string, Part> = {};
  const add = (name: string, schema: JsonSchema | undefined): Part => {
    if (schema === undefined) return {};
    let key = name.replaceAll(/[^\w.-]/g, "_");
    while (Object.hasOwn(schemas, key)) key += "_";
    const { $schema: _, $id: __, ...own } = schema;
    schemas[key] = rebaseReferences(own, schemaRef(key).$ref) as Part;
    return schemaRef(key);
  };
  const calls = functions.map((each) => [
    `/call/${encodeURIComponent(each.name)}`,
    { post: callOperation(each, add(`${each.name}.argument`, each.arguments)) },
  ]);
  if (!hasApplications) return { paths: Object.fromEntries(calls), schemas };

  const kinds = events.map(({ type, data }) =>
    objectOf({ type: { const: type }, data: add(`${type}.data`, data), cursor: STRING_SCHEMA }),
  );
  schemas["Event"] =
    kinds.length > 0 ? { oneOf: kinds } : objectOf({ type: STRING_SCHEMA, data: {}, cursor: STRING_SCHEMA });
  const after = parameter(
    "query",
    "after",
    STRING_SCHEMA,
    "A cursor, or now. Without it, from the oldest event that is kept.",
  );
  const taken = new Set(functions.map(({ name }) => name));
  let id = "events";
  while (taken.has(id)) id += "_";
  const stream = { get: streamOperation(id, "The service's events, in order", "Event", [after]) };
  return { paths: { ...Object.fromEntries(calls), "/events": stream }, schemas };
}

function callOperation({ name, kind, needsArgument }: FunctionDescription, schema: Part): Part {
  const responses = {
    200: jsonBody("The result; null for none.", {}),
    400: errorResponse("The argument is not JSON, or does not fit its schema. Nothing has changed."),
    422: errorResponse(`The ${kind} threw an error, whose text is the message. Nothing has changed.`),
  };
  const requestBody = { ...jsonBody("The argument.", schema), required: needsArgument === true };
  return dataOperation(name, `The ${kind} ${name}`, responses, {
    requestBody,
    ...(kind === "query" && { parameters: READ_PARAMETERS }),
  });
}

/**
 * Rewrites the `$ref` links of a schema to its own parts. They are relative to the schema's root, which in
 * the OpenAPI document is at `root`.
 */
function rebaseReferences(value: unknown, root: string): unknown {
  if (Array.isArray(value)) return value.map((item) => rebaseReferences(item, root));
  if (typeof value !== "object" || value === null) return value;
  const members = Object.entries(value).map(([name, member]) => {
    const isOwn = name === "$ref" && typeof member === "string" && /^#(\/|$)/.test(member);
    return [name, isOwn ? `${root}${member.slice(1)}` : rebaseReferences(member, root)];
  });
  return Object.fromEntries(members);
}
