import type { StandardSchema } from "../standard-schema.ts";
import { placesOf } from "./places.ts";
import { isSealed } from "./sealed-value.ts";

/** Where an argument has a sealed value or an attachment, as plain data. */
export interface SealedPlace {
  /** The name in the declaration. */
  readonly name: string;
  /** A text names a member. A list stands for all items or members but those that it names. */
  readonly path: readonly (string | readonly string[])[];
  /** Whether an argument without this value is known to be refused. */
  readonly isRequired: boolean;
  /** For each step, all members that the schema names there; null if it takes any, or an earlier place lists them. */
  readonly members?: readonly (readonly string[] | null)[];
  /** Whether the value is the reference to an attachment. The name is then "attachment". */
  readonly isAttachment?: true;
}

/** A command or query, with the sealed places of its argument. */
export interface SealedFunction {
  readonly name: string;
  readonly sealed?: readonly SealedPlace[] | undefined;
}

/** The places of a schema's sealed values and attachments. */
export function sealedPlacesOf(schema: StandardSchema): SealedPlace[] {
  const places = new Map<string, SealedPlace>();
  for (const { declaration, ...place } of placesOf(schema)) {
    const isAttachment = declaration.kind === "attachment";
    const name = isAttachment ? "attachment" : declaration.sealed?.name;
    const key = JSON.stringify([name, place.path]);
    if (name !== undefined && !places.has(key))
      places.set(key, { name, ...place, ...(isAttachment && { isAttachment }) });
  }
  return [...places.values()];
}

/**
 * Why an argument must not be sent; undefined if it may. Replicas log a call before they refuse it. A missing
 * value and an unknown member count too, as the plain value may be under another name. The message does not show the value.
 */
export function plainValueIn(
  places: readonly SealedPlace[] | undefined,
  argument: unknown,
): string | undefined {
  for (const place of places ?? []) {
    const flaw = flawAt(place, argument, []);
    if (flaw !== undefined) return `${flaw}, because every replica would keep a plain value`;
  }
  return undefined;
}

function wanted({ isAttachment, name }: SealedPlace): string {
  return isAttachment ? "the reference to an attachment" : `a sealed ${name}`;
}

function fits({ isAttachment }: SealedPlace, value: unknown): boolean {
  return isAttachment ? /^[0-9a-f]{64}$/.test(Object(value).attachment) : isSealed(value);
}

function flawAt(place: SealedPlace, value: unknown, path: readonly string[]): string | undefined {
  const step = place.path[path.length];
  if ((value ?? null) === null && !place.isRequired) return undefined;
  if (step === undefined)
    return fits(place, value) ? undefined : `${path.join(".") || "the argument"} must be ${wanted(place)}`;
  for (const key of keysAt(step, value)) {
    const member = Object.hasOwn(Object(value), key) ? Object(value)[key] : undefined;
    const found = flawAt(place, member, [...path, key]);
    if (found !== undefined) return found;
  }
  return unknownMemberAt(place, value, path);
}

function unknownMemberAt(place: SealedPlace, value: unknown, path: readonly string[]): string | undefined {
  const known = place.members?.[path.length];
  if (!known || typeof value !== "object" || value === null) return undefined;
  const unknown = keysAt(known, value).find((key) => Object(value)[key] !== undefined);
  if (unknown === undefined) return undefined;
  return `the unknown member ${[...path, unknown].join(".")} is not allowed in a call that takes ${wanted(place)}`;
}

/** Where a list or record is missing, "*" stands for its members. */
function keysAt(step: SealedPlace["path"][number], value: unknown): string[] {
  if (typeof step === "string") return [step];
  return typeof value === "object" && value !== null
    ? Object.keys(value).filter((key) => !step.includes(key))
    : ["*"];
}
