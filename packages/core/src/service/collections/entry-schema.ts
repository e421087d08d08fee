import { type CheckedData, checkData, copyOf, type Json } from "../values/checked-data.ts";
import { compiledCheckOf } from "../values/constraints/compiled-check.ts";
import { fitsDirectly } from "../values/constraints/level-9/satisfies.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { functionGuard } from "../values/function-guard.ts";
import { withPath } from "../values/plain-data.ts";
import { applySchema, type StandardSchema } from "../values/standard-schema.ts";

const UNCHANGED = Symbol("unchanged");

/**
 * Throws unless a schema accepts a value and gives the same value. A read runs no schema, so the
 * stored value must have the schema's output type. Storing the output would repeat a transformation with each
 * change in place, and would drop members silently. The error's message begins with `subject`.
 */
export function checkEntry(schema: StandardSchema, data: CheckedData, subject: () => string): void {
  // A schema may change its input, so it gets a copy.
  const output = functionGuard().pure(() =>
    fitsDirectly(schema, data) ? UNCHANGED : applySchema(schema, copyOf(data), subject),
  );
  if (output !== UNCHANGED) checkOutput(data, output, subject);
}

/** As {@link checkEntry}, for a new copy of plain data. */
export function checkEntryCopy(schema: StandardSchema, copy: Json, subject: () => string): void {
  let data: CheckedData = null;
  const output = functionGuard().pure(() => {
    if (compiledCheckOf(schema)?.(copy) === true) return UNCHANGED;
    data = checkData(copy, { dropsUndefined: false, isCounted: false });
    return applySchema(schema, copyOf(data), subject);
  });
  if (output !== UNCHANGED) checkOutput(data, output, subject);
}

function checkOutput(data: CheckedData, output: unknown, subject: () => string): void {
  const difference = isCopyOf(data, output) ? undefined : differenceOf(copyOf(data), output);
  if (difference !== undefined)
    throw new Error(`${subject()}: ${(withPath(difference, ["value"]) as Error).message}`);
}

/** True for the usual output. {@link differenceOf} also accepts instances and members that are undefined. */
function isCopyOf(data: CheckedData, output: unknown): boolean {
  if (typeof data !== "object" || data === null) return data === output;
  if (typeof output !== "object" || output === null) return false;
  const { keys, members } = data;
  if (Object.getPrototypeOf(output) !== (keys === null ? Array.prototype : Object.prototype)) return false;
  // For a list, this also finds members that are no items.
  if (Object.keys(output).length !== members.length) return false;
  return keys === null ? hasItems(output as unknown[], members) : hasMembers(output, keys, members);
}

function hasItems(list: readonly unknown[], items: readonly CheckedData[]): boolean {
  for (let at = 0; at < items.length; at += 1)
    if (!isCopyOf(items[at] as CheckedData, list[at])) return false;
  return true;
}

function hasMembers(object: object, keys: readonly string[], members: readonly CheckedData[]): boolean {
  for (let at = 0; at < keys.length; at += 1) {
    const member = (object as Record<string, unknown>)[keys[at] as string];
    if (member !== members[at] && !isCopyOf(members[at] as CheckedData, member)) return false;
  }
  return true;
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
