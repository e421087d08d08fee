import { findJsonLoss, keepsItsValue } from "@destiny/core/kernel/json-loss";

/** How the text of a field becomes a value: as it is, as JSON, or by a choice among fixed values. */
export type FieldKind = "text" | "number" | "choice" | "json";

/** One input of the form that calls a service. */
export interface Field {
  /** The member of the argument; null if the field is the whole argument. */
  readonly member: string | null;
  readonly kind: FieldKind;
  readonly isRequired: boolean;
  /** The values of a choice, each as JSON. */
  readonly choices: readonly string[];
  readonly description: string;
}

/** The parts of a JSON Schema that the form reads. */
interface Schema {
  readonly type?: unknown;
  readonly enum?: unknown;
  readonly description?: unknown;
  readonly properties?: unknown;
  readonly required?: unknown;
}

/** The field that takes the whole argument as JSON. */
export const JSON_FIELD: Field = {
  member: null,
  kind: "json",
  isRequired: false,
  choices: [],
  description: "",
};

/** The fields for an argument with this JSON Schema. Without a schema there is one field for JSON. */
export function fieldsOf(schema: unknown): readonly Field[] {
  if (!isObject(schema)) return [JSON_FIELD];
  const { type, properties, required } = schema as Schema;
  const members = type === "object" && isObject(properties) ? Object.entries(properties) : [];
  if (members.length === 0) return [fieldOf(null, schema, true)];
  const needed: readonly unknown[] = Array.isArray(required) ? required : [];
  return members.map(([member, each]) =>
    fieldOf(member, isObject(each) ? each : {}, needed.includes(member)),
  );
}

function fieldOf(member: string | null, schema: Schema, isRequired: boolean): Field {
  const values = schema.type === "boolean" ? [true, false] : schema.enum;
  const choices = Array.isArray(values) ? values.map((value) => JSON.stringify(value)) : [];
  const description = typeof schema.description === "string" ? schema.description : "";
  return { member, kind: choices.length > 0 ? "choice" : kindOf(schema), isRequired, choices, description };
}

function kindOf({ type }: Schema): FieldKind {
  if (type === "string") return "text";
  return type === "number" || type === "integer" ? "number" : "json";
}

/**
 * The argument as JSON, or the empty text for no argument. `texts` has the content of each field. An empty
 * field is left out, unless the field is a required text. Throws an error that names a field whose content is
 * invalid.
 */
export function argumentOf(fields: readonly Field[], texts: readonly string[]): string {
  const given = fields
    .map((field, index) => ({ field, text: texts[index] ?? "" }))
    .filter(({ field, text }) =>
      field.kind === "text" ? field.isRequired || text !== "" : text.trim() !== "",
    )
    .map(({ field, text }) => [field.member, valueIn(field, text)] as const);
  if (fields[0]?.member !== null) return JSON.stringify(Object.fromEntries(given));
  return given[0] === undefined ? "" : JSON.stringify(given[0][1]);
}

function valueIn({ member, kind }: Field, text: string): unknown {
  if (kind === "text") return text;
  const name = member ?? "The argument";
  if (kind === "number") return numberIn(name, text);
  const value = jsonIn(name, text);
  const loss = findJsonLoss(text);
  if (loss === undefined) return value;
  throw new Error(`${name} ${loss.cause}.`);
}

function numberIn(name: string, text: string): number {
  if (Number.isNaN(Number(text)) || /[^\s\d.e+-]/i.test(text))
    throw new Error(`${name} must be a number, such as 12 or 0.5.`);
  if (keepsItsValue(text.trim().replace(/^[+-]/, ""))) return Number(text);
  throw new Error(
    `${name} would be rounded, because a 64-bit float cannot hold it. The service must take it as a text.`,
  );
}

function jsonIn(name: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error(`${name} is not JSON. Write text in double quotes, as in {"to": "bob"}.`);
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
