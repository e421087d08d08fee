// Finds declared schemas inside a schema without a value, for clients that have only a service's description.
import { isSchema, type StandardSchema } from "../standard-schema.ts";
import { type Declaration, hasDeclarations, watchDeclared } from "./declared-schema.ts";

/** Where a schema has a declared schema. */
export interface Place {
  /** A text names a member. A list stands for all items or members but those that it names. */
  readonly path: readonly (string | readonly string[])[];
  /** Whether the schema is known to refuse a value that lacks a named member of the path. */
  readonly isRequired: boolean;
  readonly declaration: Declaration;
}

type Part = readonly [path: Place["path"], schema: unknown, isRequired: boolean];

interface ArkMorph {
  readonly path: readonly unknown[];
  readonly node: ArkNode;
}

interface ArkNode extends StandardSchema {
  readonly rawIn?: { isUnknown(): boolean };
  readonly flatMorphs?: readonly ArkMorph[];
  readonly structure?: { readonly requiredKeys: readonly unknown[] };
}

/** A lazy schema may make new schemas without end. */
const LAZY_LEVELS_MAX = 3;
const LEVELS_MAX = 64;
const PARTS_MAX = 100_000;

/** The places of a schema of Zod 4, Valibot or ArkType. A recursive schema is followed until it contains itself. */
export function placesOf(root: StandardSchema): Place[] {
  const places: Place[] = [];
  let parts = 0;
  const visit = ([path, schema, isRequired]: Part, outer: readonly StandardSchema[]): void => {
    if (!isSchema(schema) || outer.includes(schema) || isTooDeep(outer) || ++parts > PARTS_MAX) return;
    for (const declaration of askedBy(schema)) places.push({ path, isRequired, declaration });
    for (const [steps, part, isNeeded] of partsOf(schema))
      visit([[...path, ...steps], part, isRequired && isNeeded], [...outer, schema]);
  };
  if (hasDeclarations()) visit([[], root, true], []);
  return places;
}

/** ArkType hides another library's schema in a morph of `unknown`. */
function isLeaf(schema: ArkNode): boolean {
  const { vendor } = schema["~standard"];
  return vendor === "destiny" || (vendor === "arktype" && schema.rawIn?.isUnknown() === true);
}

function askedBy(schema: StandardSchema): Declaration[] {
  if (!isLeaf(schema)) return [];
  const asked: Declaration[] = [];
  watchDeclared(
    (declaration) => asked.push(declaration),
    () => attempt(() => schema["~standard"].validate(null)),
  );
  return asked;
}

function isTooDeep(outer: readonly StandardSchema[]): boolean {
  return outer.length > LEVELS_MAX || outer.filter(isLazy).length > LAZY_LEVELS_MAX;
}

function isLazy(schema: StandardSchema): boolean {
  return Object(schema).type === "lazy";
}

function partsOf(schema: StandardSchema): Part[] {
  const { vendor } = schema["~standard"];
  if (vendor === "arktype") return arkParts(Object(schema));
  // Zod's definitions and Valibot's schemas have the same structure under different names.
  const def = Object(vendor === "zod" ? Object(schema)._zod?.def : schema);
  const members = Object.entries(def.shape ?? def.entries ?? def.items ?? {});
  const items = [def.element, def.item, def.valueType, def.value, def.catchall, def.rest];
  const lazy = isLazy(schema) ? attempt(() => def.getter()) : undefined;
  const wrapped = [
    def.innerType,
    def.wrapped,
    def.in,
    def.out,
    def.left,
    def.right,
    def.options,
    def.pipe,
    lazy,
  ];
  return [
    ...members.map(([name, part]): Part => [[name], part, true]),
    ...items.map((part): Part => [[members.map(([name]) => name)], part, true]),
    ...wrapped.flat().map((part): Part => [[], part, false]),
  ];
}

function arkParts({ flatMorphs = [], structure }: ArkNode): Part[] {
  return flatMorphs.map(({ path, node }) => [
    path.map((step) => (typeof step === "string" || typeof step === "number" ? `${step}` : [])),
    node,
    path.length === 1 && isLeaf(node) && structure?.requiredKeys.includes(path[0]) === true,
  ]);
}

/** A user's function may throw for a value that no client would send. */
function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return undefined;
  }
}
