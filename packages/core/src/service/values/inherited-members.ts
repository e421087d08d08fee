import { type Callee, functionGuard } from "./function-guard.ts";

/** The standard members of `Object.prototype`. A list, because a program may add others. */
export const INHERITED_NAMES: ReadonlySet<string> = new Set([
  ...["constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable"],
  ...["toLocaleString", "toString", "valueOf"],
]);

let marked: unknown;

/** Compiled code passes an object through this function directly before it reads a member that it spells. */
export function markObject(object: unknown): unknown {
  marked = object;
  return object;
}

/** Whether the running lookup in this object is a marked one. A mark holds for one lookup. */
export function takeMark(object: object): boolean {
  const isMarked = marked === object;
  marked = undefined;
  return isMarked;
}

/**
 * Whether an object of a plain state inherits a member. Libraries need `constructor`, but `balances[name]` must stay
 * undefined if a client passes that name (docs/design.md#built-ins). So an object inherits only at the places that
 * the realm's compiler has marked. `trap` is the running function of the proxy's handler.
 */
export function isInherited(name: string, trap: Callee, isMarked: boolean): boolean {
  if (isMarked) return INHERITED_NAMES.has(name);
  // Some versions of Node compare two objects' prototypes, and others their constructors.
  return name === "constructor" && functionGuard().isComparedByNode?.(trap) === true;
}
