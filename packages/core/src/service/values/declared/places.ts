// Finds declared schemas inside a schema without a value, for clients that have only a service's description.
import { isSchema, type StandardSchema } from "../standard-schema.ts";
import { type Declaration, hasDeclarations, watchDeclared } from "./declared-schema.ts";

/** Where a schema has a declared schema. */
export interface Place {
  /** The names of members. Null stands for every item of a list, or every member of a record. */
  readonly path: readonly (string | null)[];
  /** Whether the schema is known to refuse a value that lacks a named member of the path. */
  readonly isRequired: boolean;
  readonly declaration: Declaration;
}

type Part = readonly [path: Place["path"], schema: unknown, isRequired: boolean];

interface ArkMorph {
  readonly path: readonly unknown[];
  readonly node: StandardSchema & { readonly rawIn?: { isUnknown(): boolean } };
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
function isLeaf(schema: ArkMorph["node"]): boolean {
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
  if (vendor === "arktype") return (Object(schema).flatMorphs ?? []).map(arkPart);
  // Zod's definitions and Valibot's schemas have the same structure under different names.
  const def = Object(vendor === "zod" ? Object(schema)._zod?.def : schema);
  const members = Object.entries(def.shape ?? def.entries ?? def.items ?? {});
  const items = [def.element, def.item, def.valueType, def.value];
  const others = [def.catchall, def.rest];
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
    ...[...items, ...others].map((part): Part => [[null], part, true]),
    ...wrapped.flat().map((part): Part => [[], part, false]),
  ];
}

function arkPart({ path, node }: ArkMorph): Part {
  return [
    path.map((step) => (typeof step === "string" || typeof step === "number" ? `${step}` : null)),
    node,
    false,
  ];
}

/** A user's function may throw for a value that no client would send. */
function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return undefined;
  }
}
