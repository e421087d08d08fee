import { decodeJson, type Json } from "../canonical-json.ts";
import { freezeClass } from "../freeze-class.ts";
import { applySchema, type StandardSchema } from "../standard-schema.ts";
import { watchDeclared } from "./declared-schema.ts";
import { plainValueIn, type SealedPlace, sealedPlacesOf } from "./sealed-places.ts";
import { notSent } from "./what-has-left.ts";

/** A call was not encoded, because it might show a value that is to be sealed. A `cause` is the schema's error. */
export class UnsealedError extends Error {
  override readonly name = "UnsealedError";
}
freezeClass(UnsealedError);

const knownPlaces = new WeakMap<StandardSchema, readonly SealedPlace[]>();

/** Throws {@link UnsealedError} if a schema has sealed values, and the encoded call does not fit it. */
export function checkOutgoing(schema: StandardSchema, call: Uint8Array): void {
  const places = knownPlaces.get(schema) ?? sealedPlacesOf(schema);
  knownPlaces.set(schema, places);
  const [name, ...given] = decodeJson(call) as [string, Json?];
  const [argument] = given;
  const refusal = (flaw: string, options?: ErrorOptions): Error =>
    new UnsealedError(`${flaw}. ${notSent(given)}`, options);
  const plain = plainValueIn(places, argument);
  if (plain !== undefined) throw refusal(`${name}: ${plain}`);
  // Only a run finds the sealed values of another library's schema, and those that a user's function checks.
  let hasSealed = places.length > 0;
  try {
    watchDeclared(
      () => {
        hasSealed = true;
      },
      () => applySchema(schema, argument, name),
    );
  } catch (error) {
    if (hasSealed) throw refusal(Object(error).message, { cause: error });
  }
  if (hasSealed && given.length > 1) throw refusal(`${name} takes one argument`);
}
