// Finds declared schemas inside a schema without a value, for clients that have only a service's description.
import { isSchema, type StandardSchema } from "../standard-schema.ts";
import { type Declaration, hasDeclarations, watchDeclared } from "./declared-schema.ts";

/** Where a schema has a declared schema. */
export interface Place {
  /** A text names a member. A list stands for all items or members but those that it names. */
  readonly path: readonly (string | readonly string[])[];
  /** Whether the schema is known to refuse a value that lacks a named member of the path. */
  readonly isRequired: boolean;
  /** For each step, all members that the schema names there; null if it takes any, or an earlier place lists them. */
  readonly members: readonly (readonly string[] | null)[];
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
  readonly flatRefs?: readonly ArkMorph[];
  readonly structure?: { readonly requiredKeys: readonly unknown[] };
}

/** A lazy schema may make new schemas without end. */
const LAZY_LEVELS_MAX = 3;
const LEVELS_MAX = 64;
const PARTS_MAX = 100_000;

/** The places of a schema of Zod 4, Valibot or ArkType. A recursive schema is followed until it contains itself. */
export function placesOf(root: StandardSchema): Place[] {
  const places: Omit<Place, "members">[] = [];
  // The branches of a union have the same path, so their members add up.
  const steps = new Map<string, Set<Place["path"][number]>>();
  const stepsAfter = (path: Place["path"]) => {
    const key = JSON.stringify(path);
    const found = steps.get(key) ?? new Set();
    steps.set(key, found);
    return found;
  };
  let parts = 0;
  const visit = ([path, schema, isRequired]: Part, outer: readonly StandardSchema[]): void => {
    for (const step of path.slice(-1)) stepsAfter(path.slice(0, -1)).add(step);
    if (!isSchema(schema) || outer.includes(schema) || isTooDeep(outer) || ++parts > PARTS_MAX) return;
    for (const declaration of askedBy(schema)) places.push({ path, isRequired, declaration });
    for (const [further, part, isNeeded] of partsOf(schema))
      visit([[...path, ...further], part, isRequired && isNeeded], [...outer, schema]);
  };
  if (hasDeclarations()) visit([[], root, true], []);
  const membersAfter = (path: Place["path"]): string[] | null => {
    const all = [...stepsAfter(path)];
    stepsAfter(path).clear();
    return all.length > 0 && all.every((step) => typeof step === "string") ? all : null;
  };
  return places.map((place) => ({
    ...place,
    members: place.path.map((_, at) => membersAfter(place.path.slice(0, at))),
  }));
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
  const items = [def.element, def.item, def.valueType, def.value, def.catchall, def.rest].filter(
    (part) => part !== undefined && part?.type !== "never",
  );
  if (def.type === "loose_object") items.push(null);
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
    ...wrapped
      .flat()
      .filter(isSchema)
      .map((part): Part => [[], part, false]),
  ];
}

function arkParts({ flatMorphs = [], flatRefs = [], structure }: ArkNode): Part[] {
  const pathOf = (path: ArkMorph["path"]): Place["path"] =>
    path.map((step) => (typeof step === "string" || typeof step === "number" ? `${step}` : []));
  const morphs = flatMorphs.map(
    ({ path, node }): Part => [
      pathOf(path),
      node,
      path.length === 1 && isLeaf(node) && structure?.requiredKeys.includes(path[0]) === true,
    ],
  );
  return [...morphs, ...flatRefs.map(({ path }): Part => [pathOf(path), null, false])];
}

/** A user's function may throw for a value that no client would send. */
function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return undefined;
  }
}
