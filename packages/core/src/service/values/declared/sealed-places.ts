// The check by which every client and gateway holds back a plain value.
import type { StandardSchema } from "../standard-schema.ts";
import { ANY_FORM, formOf } from "./forms.ts";
import { isWithin, outlineOf, type Path, type Recursion, type Way } from "./places.ts";
import { isReference } from "./references.ts";
import { isAttachmentLabel, isSealed } from "./sealed-value.ts";

/** Where an argument has a sealed value or an attachment, as plain data. */
export interface SealedPlace extends Way {
  /** The name in the declaration. */
  readonly name: string;
  /** Whether an argument without this value is known to be refused. */
  readonly isRequired: boolean;
  /** Whether the value is the reference to an attachment. The name is then "attachment". */
  readonly isAttachment?: true;
  /** Where the argument's schema contains itself. Only the first place lists them. */
  readonly recursions?: readonly Recursion[];
}

/** A command or query, with the sealed places of its argument. */
export interface SealedFunction {
  readonly name: string;
  readonly sealed?: readonly SealedPlace[] | undefined;
}

/** A value, and the keys that lead to it. */
interface Found {
  readonly value: unknown;
  readonly keys: readonly string[];
}

/** A value that the first `depth` steps of these places and recursions lead to. */
interface Task extends Found {
  readonly depth: number;
  readonly places: readonly SealedPlace[];
  readonly recursions: readonly Recursion[];
}

/** The places of a schema's sealed values and attachments. */
export function sealedPlacesOf(schema: StandardSchema): SealedPlace[] {
  const { places: all, recursions } = outlineOf(schema);
  const places = new Map<string, SealedPlace>();
  for (const { declaration, ...place } of all) {
    const isAttachment = declaration.kind === "attachment";
    const name = isAttachment ? "attachment" : declaration.sealed?.name;
    const key = JSON.stringify([name, place.path]);
    const first = places.size === 0 && recursions.length > 0 && { recursions };
    if (name !== undefined && !places.has(key))
      places.set(key, { name, ...place, ...(isAttachment && { isAttachment }), ...first });
  }
  return [...places.values()];
}

/** What is left of the check for an argument of another schema: a sealed place has no other value. */
export const OF_OTHER_VERSION = { members: [], forms: [], isRequired: false } as const;

/** The places with fewer demands on what is around them. */
export function relaxed(
  places: readonly SealedPlace[],
  demands: Partial<typeof OF_OTHER_VERSION>,
): SealedPlace[] {
  return places.map((place) => ({
    ...place,
    ...demands,
    recursions: place.recursions?.map((each) => ({ ...each, ...demands })) ?? [],
  }));
}

/**
 * Why an argument must not be sent; undefined if it may. Replicas log a call before they refuse it. A missing
 * value, an unknown member and a value of another form above a place count too, as the plain value may be there.
 * The message does not show the value.
 */
export function plainValueIn(
  places: readonly SealedPlace[] | undefined,
  argument: unknown,
): string | undefined {
  if (places?.[0] === undefined) return undefined;
  const { recursions = [] } = places[0];
  const tasks: Task[] = [{ value: argument, keys: [], depth: 0, places, recursions }];
  // Several recursions of a union may lead to one value.
  const seen = new Set<string>();
  const repeat = (recursion: Recursion, found: Found): undefined => {
    const { depth, others } = recursion;
    const key = JSON.stringify([recursion.path, depth, found.keys]);
    if (seen.has(key)) return;
    seen.add(key);
    const own =
      others.includes(ANY_FORM) || hasForm(found.value, others) ? relaxed(places, OF_OTHER_VERSION) : places;
    const within = isWithin(recursion);
    tasks.push({
      ...found,
      depth,
      places: own.filter(within),
      recursions: own[0]?.recursions?.filter(within) ?? [],
    });
  };
  for (const task of tasks) {
    const flaw = flawIn(task, repeat);
    if (flaw !== undefined) return `${flaw}, because every replica would keep a plain value`;
  }
  return undefined;
}

function flawIn(task: Task, repeat: (recursion: Recursion, found: Found) => undefined): string | undefined {
  for (const place of task.places) {
    const atEnd = ({ value, keys }: Found): string | undefined =>
      fits(place, value) ? undefined : `${nameOf(keys)} must be ${wanted(place)}`;
    const flaw = flawAlong({ ...place, atEnd }, task, task.depth);
    if (flaw !== undefined) return flaw;
  }
  for (const recursion of task.recursions) {
    const { name, isAttachment } = task.places[0] as SealedPlace;
    const walk = { ...recursion, name, isRequired: false, ...(isAttachment && { isAttachment }) };
    const flaw = flawAlong({ ...walk, atEnd: (found) => repeat(recursion, found) }, task, task.depth);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

function wanted({ isAttachment, name }: SealedPlace): string {
  return isAttachment ? "the reference to an attachment" : `a sealed ${name}`;
}

function nameOf(keys: readonly string[]): string {
  return keys.join(".") || "the argument";
}

function fits({ isAttachment }: SealedPlace, value: unknown): boolean {
  if (!isAttachment) return isSealed(value);
  const { label } = Object(value);
  const members = label !== undefined && isAttachmentLabel(label) ? 4 : 3;
  return isReference(value) && membersOf([], value).length === members;
}

function flawAlong(
  place: SealedPlace & { atEnd(found: Found): string | undefined },
  { value, keys }: Found,
  depth: number,
): string | undefined {
  const step = place.path[depth];
  if ((value ?? null) === null && !place.isRequired) return undefined;
  if (step === undefined) return place.atEnd({ value, keys });
  for (const key of keysAt(step, value)) {
    const member = Object.hasOwn(Object(value), key) ? Object(value)[key] : undefined;
    const found = flawAlong(place, { value: member, keys: [...keys, key] }, depth + 1);
    if (found !== undefined) return found;
  }
  return flawAround(place, { value, keys }, depth);
}

function flawAround(place: SealedPlace, { value, keys }: Found, depth: number): string | undefined {
  const isContainer = typeof value === "object" && value !== null;
  const known = place.members?.[depth];
  const [unknown] = known && isContainer ? membersOf(known, value) : [];
  if (unknown !== undefined)
    return `the unknown member ${nameOf([...keys, unknown])} is not allowed in a call that takes ${wanted(place)}`;
  const forms = place.forms?.[depth];
  if (!forms || hasForm(value, forms)) return undefined;
  // Some languages write an empty object as a list.
  if (isContainer && membersOf([], value).length === 0) return undefined;
  return `${nameOf(keys)} must not be this ${formOf(value)} in a call that takes ${wanted(place)}`;
}

function hasForm(value: unknown, forms: readonly string[]): boolean {
  return (
    forms.includes(formOf(value)) || (typeof value !== "object" && forms.includes(JSON.stringify(value)))
  );
}

function membersOf(excepted: readonly string[], value: object): string[] {
  return Object.keys(value).filter((key) => !excepted.includes(key) && Object(value)[key] !== undefined);
}

/** Where a list or record is missing, "*" stands for its members. */
function keysAt(step: Path[number], value: unknown): string[] {
  if (typeof step === "string") return [step];
  return typeof value === "object" && value !== null
    ? Object.keys(value).filter((key) => !step.includes(key))
    : ["*"];
}
