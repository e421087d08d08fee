/** A part of an OpenAPI document. */
export type Part = Readonly<Record<string, unknown>>;

/** The paths that a kind of service has, and the schemas to which they refer. */
export interface PathsAndSchemas {
  readonly paths: Part;
  readonly schemas: Part;
}

export const STRING_SCHEMA: Part = { type: "string" };
export const COUNT_SCHEMA: Part = { type: "integer", minimum: 0 };
export const BOOLEAN_SCHEMA: Part = { type: "boolean" };

/** A reference to a schema of the document's components. */
export function schemaRef(name: string): { readonly $ref: string } {
  return { $ref: `#/components/schemas/${name}` };
}

/** The schema of an object that has all of `members`, and may have those of `optional`. */
export function objectOf(members: Part, optional: Part = {}): Part {
  return { type: "object", properties: { ...members, ...optional }, required: Object.keys(members) };
}

/** A response or a request's body in JSON. */
export function jsonBody(description: string, schema: Part): Part {
  return { description, content: { "application/json": { schema } } };
}

/** A response with an error. */
export function errorResponse(description: string): Part {
  return jsonBody(description, schemaRef("Error"));
}

/** A parameter. Those in the path are required. */
export function parameter(
  place: "path" | "query" | "header",
  name: string,
  schema: Part,
  description: string,
): Part {
  return { name, in: place, description, schema, ...(place === "path" && { required: true }) };
}

/** The parameters of an operation that only reads. */
export const READ_PARAMETERS: readonly Part[] = [
  parameter(
    "query",
    "consistency",
    { enum: ["linearizable", "local"], default: "linearizable" },
    "A linearizable read sees every write that was answered before. A local read needs no quorum, and may be out of date.",
  ),
  parameter(
    "query",
    "token",
    STRING_SCHEMA,
    "A Destiny-Token. A local read waits until that write is visible.",
  ),
];

const TOKEN_HEADER = { description: "For the parameter token of a later local read.", schema: STRING_SCHEMA };

/** An operation whose successful responses have the header `Destiny-Token`. */
export function dataOperation(operationId: string, summary: string, responses: Part, more: Part = {}): Part {
  const withTokens = Object.entries(responses).map(([status, response]) => {
    if (!status.startsWith("2")) return [status, response];
    const { headers, ...rest } = response as { readonly headers?: Part };
    return [status, { ...rest, headers: { ...headers, "Destiny-Token": TOKEN_HEADER } }];
  });
  return operation(operationId, summary, Object.fromEntries(withTokens), more);
}

/** An operation, with the response for all errors that `responses` does not name. */
export function operation(operationId: string, summary: string, responses: Part, more: Part = {}): Part {
  const others = errorResponse(
    "An error. After 504 with the code unknown-outcome, a command may have executed.",
  );
  return { operationId, summary, ...more, responses: { ...responses, default: others } };
}

/** An operation that answers with server-sent events, whose data has the schema of this name. */
export function streamOperation(
  operationId: string,
  summary: string,
  schema: string,
  parameters: readonly Part[],
): Part {
  const description = `Server-sent events. The id of each is its cursor, and its data is JSON of the schema ${schema}.`;
  const responses = {
    200: { description, content: { "text/event-stream": { schema: STRING_SCHEMA } } },
    410: errorResponse("The next events are not kept. The parameter after=oldest accepts that gap."),
  };
  const resume = parameter(
    "header",
    "Last-Event-ID",
    STRING_SCHEMA,
    "A cursor that replaces the parameter after.",
  );
  return operation(operationId, summary, responses, { parameters: [...parameters, resume] });
}

/** A path's item with each of its operations replaced. */
export function mapOperations(item: Part, replace: (operation: Part, method: string) => Part): Part {
  const members = Object.entries(item).map(([name, member]) => [
    name,
    name === "parameters" ? member : replace(member as Part, name),
  ]);
  return Object.fromEntries(members);
}
