// What one level of a schema of Zod 4, Valibot or ArkType takes, without regard to its parts.
import type { StandardSchema } from "../standard-schema.ts";

/** The form of a schema that may take every value. Other forms are as {@link formOf} gives them, or a value as JSON. */
export const ANY_FORM = "any";

const WITH_DEFINITIONS = ["zod", "valibot"];
const TYPES_OF_FORMS = {
  object: ["object", "loose_object", "strict_object", "object_with_rest", "record"],
  array: ["array", "tuple", "loose_tuple", "strict_tuple", "tuple_with_rest"],
  string: ["string", "template_literal"],
  number: ["number"],
  boolean: ["boolean"],
};
/** These take nothing but null, or what their parts take. */
const WITHOUT_FORM = /^(null|undefined|void|never|lazy|pipe|union|variant|intersect(ion)?)$/;

/** "object", "array", "string", "number" or "boolean". */
export function formOf(value: unknown): string {
  return Array.isArray(value) ? "array" : typeof value;
}

/** Zod's definitions and Valibot's schemas have the same structure under different names. */
// biome-ignore lint/suspicious/noExplicitAny: the core cannot import the libraries' types.
export function definitionOf(schema: StandardSchema): any {
  return Object(schema["~standard"].vendor === "zod" ? Object(schema)._zod?.def : schema);
}

/** The forms that a schema takes, other than through the schemas that it wraps. */
export function formsOf(schema: StandardSchema): string[] {
  const { vendor } = schema["~standard"];
  if (vendor === "arktype") return [arkInputOf(schema)?.json].flat().map(arkFormOf);
  if (!WITH_DEFINITIONS.includes(vendor)) return [ANY_FORM];
  const def = definitionOf(schema);
  if (def.innerType ?? def.wrapped ?? WITHOUT_FORM.test(def.type)) return [];
  if (["literal", "enum", "picklist"].includes(def.type))
    return Object.values(def.values ?? def.entries ?? def.options ?? [def.literal]).map((value) =>
      typeof value === "string" ? JSON.stringify(value) : String(value),
    );
  const found = Object.entries(TYPES_OF_FORMS).find(([, types]) => types.includes(def.type));
  return [found === undefined || def.coerce === true ? ANY_FORM : found[0]];
}

/** What a schema of ArkType takes before its morphs. `in` compiles that part, which ArkType 2's `rawIn` avoids. */
export function arkInputOf(schema: StandardSchema): { json: unknown; isUnknown(): boolean } | undefined {
  return Object(schema).rawIn ?? Object(schema).in;
}

function arkFormOf(branch: unknown): string {
  const { domain, proto, unit } = Object(branch);
  if (unit !== undefined) return JSON.stringify(unit);
  if (proto !== undefined) return "array";
  const name = domain?.domain ?? domain ?? branch;
  return typeof name === "string" && name in TYPES_OF_FORMS ? name : ANY_FORM;
}

/** Whether a schema is of another library, or has a user's function that may apply further schemas. */
export function isOpaque(schema: StandardSchema): boolean {
  const { vendor } = schema["~standard"];
  const def = definitionOf(schema);
  if (vendor === "arktype") return def.kind === "morph" || JSON.stringify(def.json).includes('"predicate":');
  if (!WITH_DEFINITIONS.includes(vendor) || def.type === undefined) return true;
  const converts = ({ type }: { type: string }): boolean => /^(custom|transform|raw_transform)$/.test(type);
  return def.transform !== undefined || [def, ...(def.pipe ?? [])].some(converts);
}

/** Whether a user's function checks a schema's values. It may apply further schemas to members of any form. */
export function isRefined(schema: StandardSchema): boolean {
  const { checks, pipe } = definitionOf(schema);
  return [checks ?? pipe]
    .flat()
    .some((each) => /custom|check/.test(each?._zod?.def?.check ?? each?.type ?? ""));
}
