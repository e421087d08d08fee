import type { Part } from "./parts.ts";

/** The keywords that mean the same in JSON Schema 2020-12 and in OpenAPI 3.0, and that contain no schema. */
const COMMON_KEYWORDS: ReadonlySet<string> = new Set([
  ...["title", "description", "default", "enum", "format", "pattern", "required", "uniqueItems"],
  ...["minimum", "maximum", "multipleOf", "minLength", "maxLength", "minItems", "maxItems"],
]);
const LIST_KEYWORDS = ["allOf", "anyOf", "oneOf"] as const;
const BYTES_TYPE = "application/octet-stream";

/**
 * Converts a document to OpenAPI 3.0, for generators that cannot read 3.1. What 3.0 cannot express is left
 * out, so a schema may allow more than the service does.
 */
export function toOlderDocument(document: Part): Part {
  const { schemas, securitySchemes } = document["components"] as { schemas: Part; securitySchemes?: Part };
  // 3.0 has no scheme for client certificates.
  const bearer = securitySchemes?.["bearer"];
  return {
    ...document,
    openapi: "3.0.3",
    ...(securitySchemes !== undefined && { security: bearer === undefined ? [] : [{ bearer: [] }] }),
    paths: withOlderSchemas(document["paths"]),
    components: {
      ...(bearer !== undefined && { securitySchemes: { bearer } }),
      schemas: mapValues(schemas, olderSchema),
    },
  };
}

function withOlderSchemas(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withOlderSchemas);
  if (typeof value !== "object" || value === null) return value;
  return mapValues(value as Part, (member, name) => {
    if (name === BYTES_TYPE) return { schema: { type: "string", format: "binary" } };
    return name === "schema" ? olderSchema(member) : withOlderSchemas(member);
  });
}

function olderSchema(given: unknown): Part {
  if (typeof given !== "object" || given === null) return {};
  const schema = given as Part;
  const { $ref, properties, additionalProperties: others } = schema;
  // Only a whole schema of the components can be referred to.
  if (typeof $ref === "string") return /^#\/components\/schemas\/[^/]+$/.test($ref) ? { $ref } : {};
  return {
    ...Object.fromEntries(Object.entries(schema).filter(([keyword]) => COMMON_KEYWORDS.has(keyword))),
    ...typeOf(schema),
    ...boundsOf(schema),
    ...alternativesOf(schema),
    ...("const" in schema && { enum: [schema["const"]] }),
    ...(properties !== undefined && { properties: mapValues(properties as Part, olderSchema) }),
    ...(typeof others === "object" && { additionalProperties: olderSchema(others) }),
  };
}

function typeOf({ type = [], items, prefixItems }: Part): Part {
  const types = [type].flat();
  const [only, another] = types.filter((each) => each !== "null");
  const nullable = types.includes("null") && { nullable: true };
  if (only === undefined || another !== undefined) return { ...nullable };
  const itemsPart = only === "array" && { items: prefixItems === undefined ? olderSchema(items) : {} };
  return { type: only, ...nullable, ...itemsPart };
}

/** In 3.0 an exclusive bound is a flag beside the bound. */
function boundsOf({ exclusiveMinimum: minimum, exclusiveMaximum: maximum }: Part): Part {
  return {
    ...(minimum !== undefined && { minimum, exclusiveMinimum: true }),
    ...(maximum !== undefined && { maximum, exclusiveMaximum: true }),
  };
}

/**
 * In 3.0 null is a flag, and no alternative of its own. `oneOf` becomes `anyOf`, because converted
 * alternatives may overlap.
 */
function alternativesOf(schema: Part): Part {
  const keyword = LIST_KEYWORDS.find((each) => each in schema);
  if (keyword === undefined) return {};
  const all = schema[keyword] as readonly Part[];
  const others = all.filter(({ type }) => type !== "null").map(olderSchema);
  const name = keyword === "allOf" || others.length === 1 ? "allOf" : "anyOf";
  return { [name]: others, ...(others.length < all.length && { nullable: true }) };
}

function mapValues(part: Part, convert: (value: unknown, name: string) => unknown): Part {
  return Object.fromEntries(Object.entries(part).map(([name, value]) => [name, convert(value, name)]));
}
