import { expect, test } from "vitest";
import { toOlderDocument } from "./older-document.ts";

const WHOLE = { $ref: "#/components/schemas/a" };

test.each([
  [{ type: ["string", "null"] }, { type: "string", nullable: true }],
  [{ type: ["string", "number"] }, {}],
  [{ const: "put" }, { enum: ["put"] }],
  [
    { exclusiveMinimum: 0, maximum: 9 },
    { minimum: 0, exclusiveMinimum: true, maximum: 9 },
  ],
  [{ oneOf: [WHOLE, { type: "null" }] }, { allOf: [WHOLE], nullable: true }],
  [
    { type: "array", prefixItems: [WHOLE], items: false },
    { type: "array", items: {} },
  ],
  [{ $ref: `${WHOLE.$ref}/$defs/b` }, {}],
  [{ properties: { const: { const: 1 } }, propertyNames: {} }, { properties: { const: { enum: [1] } } }],
])("the schema %j becomes %j", (schema, older) => {
  const document = (each: object) => ({
    paths: { "/a": [{ schema: each }] },
    components: { schemas: { a: each } },
  });
  expect(toOlderDocument(document(schema))).toEqual({ openapi: "3.0.3", ...document(older) });
});
