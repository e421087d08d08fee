import { isDeepStrictEqual } from "node:util";
import { sealedJsonSchema } from "@destiny/core/service/values/declared/sealed-value";
import type { JsonSchema } from "@destiny/core/service/values/standard-schema";
import type { ColumnType } from "./cells.ts";

/** The type of each member if a schema allows only objects with named members, and else the type of the value. */
export function typesOf(root: JsonSchema): ReadonlyMap<string, ColumnType> | ColumnType {
  const choices = choicesOf(root, root);
  if (choices.length === 0 || !choices.every(hasColumns)) return commonType(choices);
  const members = new Map<string, JsonSchema[]>();
  for (const choice of choices)
    for (const [name, member] of Object.entries(choice["properties"] as Record<string, JsonSchema>))
      members.set(name, [...(members.get(name) ?? []), ...choicesOf(member, root)]);
  return new Map(Array.from(members, ([name, each]) => [name, commonType(each)]));
}

/** A sealed value stays in one cell, where the mirror can open it. */
function hasColumns(schema: JsonSchema): boolean {
  const { type, properties } = schema;
  return (
    type === "object" &&
    Boolean(properties) &&
    !isDeepStrictEqual(properties, sealedJsonSchema(Object(properties).name?.const)["properties"])
  );
}

/** The alternatives of a schema other than null, each with at most one type. */
function choicesOf(schema: JsonSchema, root: JsonSchema, followed: readonly string[] = []): JsonSchema[] {
  const { $ref, type, anyOf, oneOf = anyOf, const: only, enum: listed } = schema;
  if (typeof $ref === "string")
    return followed.includes($ref) ? [] : choicesOf(targetOf($ref, root), root, [...followed, $ref]);
  if (Array.isArray(oneOf)) return oneOf.flatMap((each) => choicesOf(each, root, followed));
  const values = only === undefined ? listed : [only];
  const types = Array.isArray(values) ? values.map(typeOfValue) : [type].flat();
  return types.filter((each) => each !== "null").map((each) => ({ ...schema, type: each }));
}

function targetOf(reference: string, root: JsonSchema): JsonSchema {
  const [document, ...steps] = reference.split("/");
  let target: JsonSchema | undefined = document === "#" ? root : undefined;
  for (const step of steps) target = target?.[step.replaceAll("~1", "/").replaceAll("~0", "~")] as JsonSchema;
  return target ?? {};
}

function typeOfValue(value: unknown): string {
  if (value === null) return "null";
  return Number.isSafeInteger(value) ? "integer" : typeof value;
}

function commonType(choices: readonly JsonSchema[]): ColumnType {
  const [first = "json", ...others] = new Set(choices.map(columnType));
  if (others.length === 0) return first;
  if (choices.every(({ type }) => type === "string")) return "text";
  return choices.every(({ type }) => type === "integer" || type === "number") ? "number" : "json";
}

function columnType({ type, format }: JsonSchema): ColumnType {
  if (type === "integer" || type === "number" || type === "boolean") return type;
  if (type !== "string") return "json";
  if (format === "date") return "date";
  return format === "date-time" ? "time" : "text";
}
