// A layout has the names of a value's members, so that a binary row needs only the values
// (packages/core/src/service/collections/README.md#rows).
import { DecodeError } from "../../../wire/reader.ts";

/**
 * What a binary row can have at one place of a value. Each place can have a text, a boolean or null. It can have an
 * object if there are `members`, of which any may be absent, and a list if there is an `item`. Without both, it
 * can have a number.
 */
export interface RowLayout {
  /** Sorted by name. */
  readonly members?: readonly (readonly [name: string, layout: RowLayout])[];
  readonly item?: RowLayout;
}

/** These limits decide how rows are stored, so a change needs a feature level. */
export const LAYOUT_LIMITS = {
  membersMax: 128,
  nameLengthMax: 64,
  levelsMax: 16,
  partsMax: 1_024,
  textLengthMax: 16_384,
} as const;

/** An assignment would not create a member with one of these names, which frozen objects inherit. */
const INHERITED = new Set(
  (
    "__proto__ __defineGetter__ __defineSetter__ __lookupGetter__ __lookupSetter__ constructor hasOwnProperty " +
    "isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf"
  ).split(" "),
);

export function holdsContainers({ members, item }: RowLayout): boolean {
  return members !== undefined || item !== undefined;
}

export function isMemberName(name: unknown): name is string {
  return typeof name === "string" && name.length <= LAYOUT_LIMITS.nameLengthMax && !INHERITED.has(name);
}

/** Reads a layout of a catalog, which may be a stranger's. Throws {@link DecodeError}. */
export function parseLayout(text: unknown): RowLayout {
  let layout: unknown;
  try {
    if (typeof text === "string" && text.length <= LAYOUT_LIMITS.textLengthMax) layout = JSON.parse(text);
  } catch {
    // The check below refuses it.
  }
  if (isLayout(layout, 0)) return layout;
  throw new DecodeError("a row whose layout the catalog lacks");
}

function isLayout(given: unknown, level: number): given is RowLayout {
  if (typeof given !== "object" || given === null || level > LAYOUT_LIMITS.levelsMax) return false;
  const { item, members = [] } = given as Record<string, unknown>;
  const isMember = (each: unknown): boolean =>
    Array.isArray(each) && isMemberName(each[0]) && isLayout(each[1], level + 1);
  return (
    (item === undefined || isLayout(item, level + 1)) && Array.isArray(members) && members.every(isMember)
  );
}
