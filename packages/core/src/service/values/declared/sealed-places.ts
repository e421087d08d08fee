import type { StandardSchema } from "../standard-schema.ts";
import { placesOf } from "./places.ts";
import { isSealed } from "./sealed-value.ts";

/** Where an argument has a sealed value, as plain data. */
export interface SealedPlace {
  /** The name in the declaration. */
  readonly name: string;
  /** The names of members. Null stands for every item of a list, or every member of a record. */
  readonly path: readonly (string | null)[];
  /** Whether an argument without this value is known to be refused. */
  readonly isRequired: boolean;
}

/** The places of a schema's sealed values. */
export function sealedPlacesOf(schema: StandardSchema): SealedPlace[] {
  const places = new Map<string, SealedPlace>();
  for (const { declaration, path, isRequired } of placesOf(schema)) {
    const name = declaration.kind === "sealed" ? declaration.sealed?.name : undefined;
    const key = JSON.stringify([name, path]);
    if (name !== undefined && !places.has(key)) places.set(key, { name, path, isRequired });
  }
  return [...places.values()];
}

/**
 * Why an argument must not be sent; undefined if it may. Replicas log a call before they refuse it. A missing
 * value counts too, as the plain value may be under a misspelt name. The message does not show the value.
 */
export function plainValueIn(
  places: readonly SealedPlace[] | undefined,
  argument: unknown,
): string | undefined {
  for (const place of places ?? []) {
    const path = pathOfPlain(place, argument, []);
    if (path !== undefined)
      return `${path.join(".") || "the argument"} must be a sealed ${place.name}, because every replica would keep a plain value`;
  }
  return undefined;
}

function pathOfPlain(
  place: SealedPlace,
  value: unknown,
  path: readonly string[],
): readonly string[] | undefined {
  const step = place.path[path.length];
  if ((value ?? null) === null && !place.isRequired) return undefined;
  if (step === undefined) return isSealed(value) ? undefined : path;
  if (typeof value !== "object" || value === null)
    return place.path.map((each, at) => path[at] ?? each ?? "*");
  for (const key of step === null ? Object.keys(value) : [step]) {
    const found = pathOfPlain(place, Reflect.get(value, key), [...path, key]);
    if (found !== undefined) return found;
  }
  return undefined;
}
