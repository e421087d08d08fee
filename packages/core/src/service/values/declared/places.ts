// Finds declared schemas inside a schema without a value, for clients that have only a service's description.
import { isSchema, type StandardSchema } from "../standard-schema.ts";
import { type Declaration, hasDeclarations, watchDeclared } from "./declared-schema.ts";
import { ANY_FORM, arkInputOf, definitionOf, formsOf, isOpaque, isRefined } from "./forms.ts";

/** A text names a member. A list stands for all items or members but those that it names. */
export type Path = readonly (string | readonly string[])[];

/** A path into a schema, and what the schema takes along it. */
export interface Way {
  readonly path: Path;
  /** For each step, all members that the schema names there; null if it takes any, or an earlier place lists them. */
  readonly members?: readonly (readonly string[] | null)[];
  /** For each step, what the value before it may be, such as "object" or a literal as JSON; null if anything. */
  readonly forms?: readonly (readonly string[] | null)[];
}

/** Where a schema has a sealed value, or takes an attachment. */
export interface Place extends Way {
  /** Whether the schema is known to refuse a value that lacks a named member of the path. */
  readonly isRequired: boolean;
  readonly declaration: Declaration;
}

/** Where a recursive schema contains itself. */
export interface Recursion extends Way {
  /** The value at the path has the schema of the value after this many of its steps. */
  readonly depth: number;
  /** The forms that other branches of a union take at the path. */
  readonly others: readonly string[];
}

/** What is known of a schema without a value. */
export interface Outline {
  readonly places: readonly Place[];
  readonly recursions: readonly Recursion[];
  /** Whether the schema may have further places. */
  readonly isPartial: boolean;
}

interface Part {
  readonly path: Path;
  readonly schema: unknown;
  readonly isRequired: boolean;
  /** Whether the schema gets the output of another one, and not what the client has sent. */
  readonly isPiped?: boolean;
  /** Whether the parts of the schema are listed beside it. */
  readonly isFlat?: boolean;
}

/** What all branches have at one path. */
interface Level {
  readonly steps: Set<Path[number]>;
  readonly forms: Set<string>;
  readonly schemas: Set<unknown>;
  isRecursive?: boolean;
}

interface ArkMorph {
  readonly path: readonly unknown[];
  readonly node: ArkNode;
}

interface ArkNode extends StandardSchema {
  readonly flatMorphs?: readonly ArkMorph[];
  readonly flatRefs?: readonly ArkMorph[];
  readonly structure?: { readonly requiredKeys: readonly unknown[] };
}

/** A lazy schema may make new schemas without end. */
const LAZY_LEVELS_MAX = 3;
const LEVELS_MAX = 64;
const PARTS_MAX = 100_000;

/** The outline of a schema of Zod 4, Valibot or ArkType. A recursive schema is followed until it contains itself. */
export function outlineOf(root: StandardSchema): Outline {
  const search = new Search();
  if (hasDeclarations()) search.visit({ path: [], schema: root, isRequired: true }, []);
  return search.outline();
}

class Search {
  readonly #levels = new Map<string, Level>();
  readonly #places: Place[] = [];
  readonly #repeated: Pick<Part, "path" | "schema">[] = [];
  #parts = 0;
  #isPartial = false;
  #isRefined = false;
  #takesAnything = false;

  visit(part: Part, outer: readonly StandardSchema[]): void {
    const { path, schema } = part;
    for (const step of path.slice(-1)) this.#at(path.slice(0, -1)).steps.add(step);
    if (!isSchema(schema)) this.#takesAnything = true;
    else if (part.isFlat && Object(schema).kind === "alias") this.#repeat(path, Object(schema).resolution);
    else if (part.isFlat) this.#note(part, schema);
    else if (outer.includes(schema)) this.#repeat(path, schema);
    else if (isTooDeep(outer) || ++this.#parts > PARTS_MAX) this.#giveUp(path);
    else this.#enter(part, schema, outer);
  }

  outline(): Outline {
    const recursions = this.#repeated.flatMap(({ path, schema }) => {
      const depth = prefixesOf(path).findIndex((prefix) => this.#at(prefix).schemas.has(schema));
      if (depth < 0) this.#giveUp(path);
      return depth < 0 ? [] : [{ path, depth, others: [...this.#at(path).forms] }];
    });
    const listed = new Set<Level>();
    const withWay = <Found extends Way>(found: Found): Found => ({
      ...found,
      members: prefixesOf(found.path).map((prefix) => membersAt(this.#at(prefix), listed)),
      forms: this.#formsAlong(found.path),
    });
    return {
      places: this.#places.map(withWay),
      recursions: recursions.filter((each) => this.#places.some(isWithin(each))).map(withWay),
      isPartial: this.#isPartial || (this.#isRefined && this.#takesAnything),
    };
  }

  #enter(part: Part, schema: StandardSchema, outer: readonly StandardSchema[]): void {
    const { path, isRequired, isPiped } = part;
    const asked = askedBy(schema);
    for (const declaration of asked)
      if (declaration.kind !== "taken attachment") this.#places.push({ path, isRequired, declaration });
    this.#note(part, schema);
    if (asked.length === 0) {
      this.#isPartial ||= isOpaque(schema);
      this.#isRefined ||= isRefined(schema);
      this.#takesAnything ||= formsOf(schema).includes(ANY_FORM);
    }
    for (const inner of partsOf(schema)) {
      const inherited = { isRequired: isRequired && inner.isRequired, ...(isPiped && { isPiped }) };
      this.visit({ ...inner, ...inherited, path: [...path, ...inner.path] }, [...outer, schema]);
    }
  }

  #note({ path, isPiped }: Part, schema: StandardSchema): void {
    const { schemas, forms } = this.#at(path);
    schemas.add(schema);
    if (!isPiped) for (const form of formsOf(schema)) forms.add(form);
  }

  #repeat(path: Path, schema: unknown): void {
    // A morph of ArkType lists itself among its parts.
    if (this.#at(path).schemas.has(schema)) return;
    this.#at(path).isRecursive = true;
    this.#repeated.push({ path, schema });
  }

  #giveUp(path: Path): void {
    this.#isPartial = true;
    this.#at(path).forms.add(ANY_FORM);
  }

  /** From the first value on that another branch may take by another step, the forms are unknown. */
  #formsAlong(path: Path): NonNullable<Way["forms"]> {
    let isKnown = true;
    return path.map((step, at) => {
      const { steps, forms, isRecursive } = this.#at(path.slice(0, at));
      isKnown &&= forms.size > 0 && !forms.has(ANY_FORM) && !isRecursive;
      const known = isKnown ? [...forms] : null;
      isKnown &&= ![...steps].some((other) => overlap(step, other));
      return known;
    });
  }

  #at(path: Path): Level {
    const key = JSON.stringify(path);
    const level = this.#levels.get(key) ?? { steps: new Set(), forms: new Set(), schemas: new Set() };
    this.#levels.set(key, level);
    return level;
  }
}

/** Makes a test for the ways that lead through the value whose schema a recursion repeats. */
export function isWithin({ path, depth }: Recursion): (way: Way) => boolean {
  const start = JSON.stringify(path.slice(0, depth));
  return (way) => JSON.stringify(way.path.slice(0, depth)) === start;
}

function prefixesOf(path: Path): Path[] {
  return path.map((_, at) => path.slice(0, at));
}

/** The branches of a union have the same path, so their members add up. */
function membersAt(level: Level, listed: Set<Level>): string[] | null {
  const all = listed.has(level) ? [] : [...level.steps];
  listed.add(level);
  return all.length > 0 && all.every((step) => typeof step === "string") ? all : null;
}

/** Whether two different steps may lead to the same member. */
function overlap(one: Path[number], other: Path[number]): boolean {
  if (typeof one === "string") return typeof other !== "string" && !other.includes(one);
  return typeof other === "string" ? !one.includes(other) : JSON.stringify(one) !== JSON.stringify(other);
}

/** ArkType hides another library's schema in a morph of `unknown`. */
function isLeaf(schema: ArkNode): boolean {
  const { vendor } = schema["~standard"];
  return vendor === "destiny" || (vendor === "arktype" && arkInputOf(schema)?.isUnknown() === true);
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
  if (schema["~standard"].vendor === "arktype") return arkParts(Object(schema));
  const def = definitionOf(schema);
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
  const piped = [def.out, ...[def.pipe].flat().slice(1)];
  const names = members.map(([name]) => name);
  return [
    ...members.map(([name, part]) => ({ path: [name], schema: part, isRequired: true })),
    ...items.map((part) => ({ path: [names], schema: part, isRequired: true })),
    ...wrapped
      .flat()
      .filter(isSchema)
      .map((part) => ({ path: [], schema: part, isRequired: false, isPiped: piped.includes(part) })),
  ];
}

function arkParts({ flatMorphs = [], flatRefs = [], structure }: ArkNode): Part[] {
  const partOf = ({ path, node }: ArkMorph): Part => ({
    path: path.map((step) => (typeof step === "string" || typeof step === "number" ? `${step}` : [])),
    schema: node,
    isRequired: path.length === 1 && isLeaf(node) && structure?.requiredKeys.includes(path[0]) === true,
  });
  return [...flatMorphs.map(partOf), ...flatRefs.map((each) => ({ ...partOf(each), isFlat: true }))];
}

/** A user's function may throw for a value that no client would send. */
function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return undefined;
  }
}
