import { parseStored } from "../values/canonical-json.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { functionGuard } from "../values/function-guard.ts";
import { withPath } from "../values/plain-data.ts";
import { applySchema, type StandardSchema } from "../values/standard-schema.ts";

/**
 * Throws unless a schema accepts the JSON of a value and gives the same value. A read runs no schema, so the
 * stored value must have the schema's output type. Storing the output would repeat a transformation with each
 * change in place, and would drop members silently. The error's message begins with `subject`.
 */
export function checkEntry(schema: StandardSchema, text: string, subject: string): void {
  // A schema may change its input, so it gets a copy.
  const output = functionGuard().pure(() => applySchema(schema, parseStored(text), subject));
  const difference = differenceOf(parseStored(text), output);
  if (difference !== undefined)
    throw new Error(`${subject}: ${(withPath(difference, ["value"]) as Error).message}`);
}

/** An error with the path of the first difference; undefined if there is none. */
function differenceOf(given: unknown, output: unknown): unknown {
  if (given === output) return undefined;
  if (output === undefined) return new PlainDataError("the schema lacks this member");
  if (given === undefined) return new PlainDataError("is missing, and a collection fills in no default");
  if (typeof given !== "object" || kindOf(given) !== kindOf(output))
    return new PlainDataError("the schema would change it, and a collection stores a value as it is");
  for (const key of Object.keys({ ...given, ...(output as object) })) {
    const difference = differenceOf(ownMember(given, key), ownMember(output, key));
    if (difference !== undefined)
      return PlainDataError.within(Array.isArray(given) ? Number(key) : key, difference);
  }
  return undefined;
}

function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}

function ownMember(owner: unknown, key: string): unknown {
  return Object.hasOwn(owner as object, key) ? Reflect.get(owner as object, key) : undefined;
}
