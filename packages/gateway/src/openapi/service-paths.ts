import type { FunctionDescription } from "@destiny/core/service/interface/service-description";
import type { JsonSchema } from "@destiny/core/service/values/standard-schema";
import type { ServiceFacts } from "../backend/service-facts.ts";
import { VERSION_HEADER } from "../http/version-header.ts";
import {
  BOOLEAN_SCHEMA,
  dataOperation,
  errorResponse,
  jsonBody,
  objectOf,
  operation,
  type Part,
  type PathsAndSchemas,
  parameter,
  READ_PARAMETERS,
  STRING_SCHEMA,
  schemaRef,
  streamOperation,
} from "./parts.ts";

const EVENT_VERSION: Part = { version: STRING_SCHEMA };
const ANSWER_VERSION: Part = {
  [VERSION_HEADER]: {
    description: "The version of the service whose form the result has.",
    schema: STRING_SCHEMA,
  },
};
const CURSOR_PARAMETER = parameter(
  "query",
  "cursor",
  BOOLEAN_SCHEMA,
  "Adds the header Destiny-Cursor: the events after it are those that the result does not include.",
);

/** The OpenAPI paths and schemas for the calls and events of a user's service. */
export function servicePaths(service: ServiceFacts): PathsAndSchemas {
  const { functions, events, refusals = [] } = service;
  const stated = versionParameter(service.version);
  const schemas: Record<string, Part> = {};
  const add = (name: string, schema: JsonSchema | undefined): Part => {
    if (schema === undefined) return {};
    let key = name.replaceAll(/[^\w.-]/g, "_");
    while (Object.hasOwn(schemas, key)) key += "_";
    const { $schema: _, $id: __, ...own } = schema;
    schemas[key] = rebaseReferences(own, schemaRef(key).$ref) as Part;
    return schemaRef(key);
  };
  const declared = refusals.map(({ code, data }) =>
    objectOf({ code: { const: code }, data: add(`${code}.data`, data) }),
  );
  Object.assign(schemas, errorSchemas(declared));
  const taken = new Set(functions.map(({ name }) => name));
  const calls = functions.flatMap((each) => {
    const name = encodeURIComponent(each.name);
    const argument = add(`${each.name}.argument`, each.arguments);
    const result = add(`${each.name}.result`, each.result);
    const call = [`/call/${name}`, { post: callOperation(each, argument, result, stated) }];
    if (each.kind !== "query") return [call];
    const get = subscribeOperation(freeId(`subscribe_${each.name}`, taken), each, stated);
    return [call, [`/subscribe/${name}`, { get }]];
  });

  const kinds = events.map(({ type, data }) =>
    objectOf(
      { type: { const: type }, data: add(`${type}.data`, data), cursor: STRING_SCHEMA },
      EVENT_VERSION,
    ),
  );
  schemas["Event"] =
    kinds.length > 0
      ? { oneOf: kinds }
      : objectOf({ type: STRING_SCHEMA, data: {}, cursor: STRING_SCHEMA }, EVENT_VERSION);
  const after = parameter(
    "query",
    "after",
    STRING_SCHEMA,
    "A cursor, now, or oldest for the oldest event that is kept. Without it, from the first event.",
  );
  const stream = {
    get: streamOperation(
      freeId("events", taken),
      "The service's events, in order",
      "Event",
      service.kind === "functions" ? [after, stated] : [after],
    ),
  };
  return { paths: { ...Object.fromEntries(calls), "/events": stream }, schemas };
}

/** Takes an operation's id that no other operation has. */
function freeId(wanted: string, taken: Set<string>): string {
  if (taken.has(wanted)) return freeId(`${wanted}_`, taken);
  taken.add(wanted);
  return wanted;
}

function subscribeOperation(
  id: string,
  { name, needsArgument, roles }: FunctionDescription,
  stated: Part,
): Part {
  const description =
    "Server-sent events: one at once, and one for each change. The data of each is JSON with the query's " +
    "result in the member value, or of the schema CallFailed while the query fails.";
  const responses = { 200: { description, content: { "text/event-stream": { schema: STRING_SCHEMA } } } };
  const argument = parameter("query", "argument", STRING_SCHEMA, "The query's argument as JSON.");
  const version = parameter("query", "version", STRING_SCHEMA, `Replaces the header ${VERSION_HEADER}.`);
  const parameters = [stated, { ...argument, required: needsArgument === true }, version];
  return operation(id, `The query ${name}, kept current`, responses, {
    ...rolesOfOperation(roles),
    parameters,
  });
}

function rolesOfOperation(roles: readonly string[] | undefined): Part {
  return roles ? { description: `Requires ${describeRoles(roles)}.`, "x-roles": roles } : {};
}

function describeRoles(roles: readonly string[]): string {
  return `the role ${roles.join(" or ")}`;
}

/**
 * The header is required and has one value, so that a generated client sends the version of the document from
 * which it was made.
 */
function versionParameter(version: string): Part {
  const value = encodeURIComponent(version);
  const schema = { type: "string", enum: [value], default: value };
  const description = "The version of the service that this document describes.";
  return { ...parameter("header", VERSION_HEADER, schema, description), required: true };
}

/**
 * The errors of calls that have members for programs. A service may also make refusals that it does not list.
 */
function errorSchemas(refusals: readonly Part[]): Record<string, Part> {
  const errorWith = (optional: Part): Part =>
    objectOf({ error: objectOf({ code: STRING_SCHEMA, message: STRING_SCHEMA }, optional) });
  const any = objectOf({ code: STRING_SCHEMA, data: {} });
  return {
    CallFailed: errorWith({ refusal: refusals.length > 0 ? { anyOf: [...refusals, any] } : any }),
    OtherVersion: errorWith({
      versions: objectOf({ client: { type: ["string", "null"] }, service: STRING_SCHEMA }),
    }),
  };
}

function callOperation(
  { name, kind, needsArgument, mayReturnNothing, roles }: FunctionDescription,
  schema: Part,
  result: Part,
  stated: Part,
): Part {
  const answer = mayReturnNothing ? { anyOf: [result, { type: "null" }] } : result;
  const responses = {
    200: { ...jsonBody("The result; null for none.", answer), headers: ANSWER_VERSION },
    400: errorResponse("The argument is not JSON, or does not fit its schema. Nothing has changed."),
    ...(roles && { 403: errorResponse(`The caller lacks ${describeRoles(roles)}. Nothing has changed.`) }),
    409: jsonBody(
      "The cluster runs a version that does not take this call. Nothing has changed.",
      schemaRef("OtherVersion"),
    ),
    422: jsonBody(
      `The ${kind} threw an error, or refused with a code and data. Nothing has changed.`,
      schemaRef("CallFailed"),
    ),
  };
  const requestBody = { ...jsonBody("The argument.", schema), required: needsArgument === true };
  return dataOperation(name, `The ${kind} ${name}`, responses, {
    ...rolesOfOperation(roles),
    requestBody,
    parameters: kind === "query" ? [stated, ...READ_PARAMETERS, CURSOR_PARAMETER] : [stated],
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
