import { decodeJson, type Json } from "../canonical-json.ts";
import { applySchema, type StandardSchema } from "../standard-schema.ts";
import { watchDeclared } from "./declared-schema.ts";
import { plainValueIn, type SealedPlace, sealedPlacesOf } from "./sealed-places.ts";

/** A call was not encoded, because it might show a value that is to be sealed. */
export class UnsealedError extends Error {
  override readonly name = "UnsealedError";
}

const knownPlaces = new WeakMap<StandardSchema, readonly SealedPlace[]>();

/** Throws {@link UnsealedError} if a schema has sealed values, and the encoded call does not fit it. */
export function checkOutgoing(schema: StandardSchema, call: Uint8Array): void {
  const places = knownPlaces.get(schema) ?? sealedPlacesOf(schema);
  knownPlaces.set(schema, places);
  const [name, argument] = decodeJson(call) as [string, Json?];
  const plain = plainValueIn(places, argument);
  if (plain !== undefined) throw new UnsealedError(`${name}: ${plain}. Nothing was sent`);
  // Only a run finds the sealed values of another library's schema, and those deep in a recursive one.
  let hasSealed = places.length > 0;
  try {
    watchDeclared(
      ({ kind }) => {
        hasSealed ||= kind === "sealed";
      },
      () => applySchema(schema, argument, name),
    );
  } catch (error) {
    if (hasSealed) throw new UnsealedError(`${Object(error).message}. Nothing was sent`);
  }
}
