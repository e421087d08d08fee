import { type Json, PlainDataError } from "../values/canonical-json.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";

const REFUSING_CHANGES: ProxyHandler<object> = { set: refuse, deleteProperty: refuse };

/**
 * Freezes a value deeply, and makes every change throw. Freezing alone is not enough: JavaScript ignores the
 * changes of code outside strict mode, such as Lodash.
 */
export function readOnly(value: Json): Json {
  if (typeof value !== "object" || value === null) return value;
  countSize(SIZE_STEPS.container);
  if (Array.isArray(value)) return new Proxy(Object.freeze(value.map(readOnly)), REFUSING_CHANGES) as Json;
  const members = value as Record<string, Json>;
  for (const key in members) {
    const member = members[key];
    if (typeof member === "object" && member !== null && Object.hasOwn(members, key))
      members[key] = readOnly(member);
  }
  return new Proxy(Object.freeze(value), REFUSING_CHANGES) as Json;
}

function refuse(): never {
  throw new PlainDataError(
    "a value of a collection is read only in a query, and after a command has read 16 MiB: change a copy",
  );
}
