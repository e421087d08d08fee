import { type Callee, functionGuard } from "./function-guard.ts";

/** The standard members of `Object.prototype`. A list, because a program may add others. */
export const INHERITED_NAMES: ReadonlySet<string> = new Set([
  ...["constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable"],
  ...["toLocaleString", "toString", "valueOf"],
]);

/**
 * Decides what the objects of a plain state inherit during one call. Libraries need `constructor`, but
 * `balances[name]` must stay undefined if a client passes that name (docs/adr/service-realm.md).
 */
export interface InheritedMembers {
  /** Notes a text that the call has read from the state. */
  noteText?(text: string): void;
  /** `trap` is the running function of the proxy's handler. */
  has(name: string, trap: Callee, isMarked: boolean): boolean;
}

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

/** An object inherits a member only at the places that the realm's compiler has marked. */
export const MARKED_MEMBERS: InheritedMembers = {
  // Some versions of Node compare two objects' prototypes, and others their constructors.
  has: (name, trap, isMarked) =>
    isMarked
      ? INHERITED_NAMES.has(name)
      : name === "constructor" && functionGuard().isComparedByNode?.(trap) === true,
};
