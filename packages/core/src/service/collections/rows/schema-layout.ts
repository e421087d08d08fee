// Reads the names of members from the definitions that Zod keeps in `_zod.def`. A layout decides only the form of a
// row, so a part of a schema that is not understood here does no harm: a value with an object there is stored as JSON.
import type { StandardSchema } from "../../values/standard-schema.ts";
import { isMemberName, LAYOUT_LIMITS, type RowLayout } from "./row-layout.ts";

/** Each type has only some of the members. */
interface Definition {
  readonly type: string;
  readonly shape: Readonly<Record<string, unknown>>;
  readonly element: unknown;
  readonly items: readonly unknown[];
  readonly rest?: unknown;
  readonly options: readonly unknown[];
  readonly innerType?: unknown;
  readonly left: unknown;
  readonly right: unknown;
  readonly in: unknown;
}

const declaredLayouts = new WeakMap<StandardSchema, RowLayout>();

/** The layout with all members that a schema declares. The first call for a schema may run its getters. */
export function declaredLayoutOf(schema: StandardSchema): RowLayout {
  const layout = declaredLayouts.get(schema) ?? readLayout(schema);
  declaredLayouts.set(schema, layout);
  return layout;
}

function readLayout(schema: StandardSchema): RowLayout {
  try {
    return new LayoutReader().read([schema], 0);
  } catch {
    // The schema itself reports the error of a getter, and a call at its limit fails at the next step.
    return {};
  }
}

class LayoutReader {
  /** This also ends the reading of a recursive schema. */
  #partsLeft: number = LAYOUT_LIMITS.partsMax;

  /** One layout for the values of any of these schemas. */
  read(schemas: readonly unknown[], level: number): RowLayout {
    const options = level < LAYOUT_LIMITS.levelsMax ? schemas.flatMap((each) => this.#optionsOf(each)) : [];
    const shapes = options.filter(({ type }) => type === "object").map(({ shape }) => shape);
    const names = [...new Set(shapes.flatMap((shape) => Object.keys(shape)))].filter(isMemberName).sort();
    const hasMembers = shapes.length > 0 && names.length <= LAYOUT_LIMITS.membersMax;
    const memberOf = (name: string) =>
      [
        name,
        this.read(
          shapes.map((shape) => shape[name]),
          level + 1,
        ),
      ] as const;
    const items = options.flatMap(itemsOf);
    return {
      ...(hasMembers && { members: names.map(memberOf) }),
      ...(items.length > 0 && { item: this.read(items, level + 1) }),
    };
  }

  #optionsOf(schema: unknown): Definition[] {
    const definition: Definition | undefined = Object(schema)._zod?.def;
    if (definition === undefined || this.#partsLeft === 0) return [];
    this.#partsLeft -= 1;
    return wrappedBy(definition)?.flatMap((each) => this.#optionsOf(each)) ?? [definition];
  }
}

function wrappedBy(definition: Definition): readonly unknown[] | undefined {
  if (definition.type === "union") return definition.options;
  if (definition.type === "intersection") return [definition.left, definition.right];
  // A collection's schema gives each value as it is, so a pipe's input is also its output.
  if (definition.type === "pipe") return [definition.in];
  return definition.innerType === undefined ? undefined : [definition.innerType];
}

function itemsOf({ type, element, items, rest }: Definition): readonly unknown[] {
  if (type === "array") return [element];
  return type === "tuple" ? [...items, rest] : [];
}
