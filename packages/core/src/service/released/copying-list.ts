import { checkScalar, type Json, PlainDataError } from "../values/canonical-json.ts";

/** The operations that a list's methods need from the tree that contains the list. */
export interface Place {
  /** Adds a step to the undo log. */
  record(undo: () => void): void;
  /** Validates and copies a value that a command wants to store. */
  own(value: unknown): Json;
  /**
   * Returns a stored value as a command sees it: a proxy for an object or list, otherwise the value itself.
   */
  show(value: Json | undefined): unknown;
}

/** The implementation of one array method that changes the list, such as `push`. */
type Edit = (list: Json[], place: Place, args: readonly unknown[]) => unknown;

/**
 * Replacements for the array methods that change a list in place. The built-in methods would assign each
 * moved item through the proxy, which copies the item, so a command's reference to the item would no longer
 * point into the state. The replacements move the items without copying.
 */
const EDITS: ReadonlyMap<string | symbol, Edit> = new Map<string | symbol, Edit>([
  ["push", push],
  ["pop", pop],
  ["shift", (list, place) => place.show(saved(list, place).shift())],
  ["unshift", unshift],
  ["splice", splice],
  ["sort", sort],
  ["reverse", (list, place) => place.show(saved(list, place).reverse())],
  ["fill", fill],
  ["copyWithin", copyWithin],
]);

/** The replacement for the array method `key`; undefined if that method does not change its list. */
export function editOf(key: string | symbol): Edit | undefined {
  return EDITS.get(key);
}

/** Records the list's current items in the undo log, and returns the list. */
function saved(list: Json[], place: Place): Json[] {
  const before = list.slice();
  place.record(() => {
    list.length = 0;
    for (const item of before) list.push(item);
  });
  return list;
}

function push(list: Json[], place: Place, items: readonly unknown[]): number {
  for (const item of items) {
    list.push(place.own(item));
    place.record(() => list.pop());
  }
  return list.length;
}

function pop(list: Json[], place: Place): unknown {
  const item = list.pop();
  if (item !== undefined) place.record(() => list.push(item));
  return place.show(item);
}

function unshift(list: Json[], place: Place, items: readonly unknown[]): number {
  const owned = items.map((item) => place.own(item));
  return saved(list, place).unshift(...owned);
}

function splice(list: Json[], place: Place, args: readonly unknown[]): unknown[] {
  // `splice` treats an omitted argument differently from `undefined`, so the number of arguments is
  // preserved.
  const owned = args.map((arg, index) => (index < 2 ? arg : place.own(arg)));
  const removed: Json[] = Reflect.apply(saved(list, place).splice, list, owned);
  return removed.map((item) => place.show(item));
}

function sort(list: Json[], place: Place, [compare]: readonly unknown[]): unknown {
  if (typeof compare !== "function") return place.show(saved(list, place).sort());
  return place.show(saved(list, place).sort((a, b) => compare(place.show(a), place.show(b)) as number));
}

function fill(list: Json[], place: Place, [value, ...range]: readonly unknown[]): unknown {
  // Only scalars are allowed, because an object would be shared between several indexes.
  return place.show(saved(list, place).fill(checkScalar(value), ...(range as number[])));
}

function copyWithin(): never {
  throw new PlainDataError("copyWithin would put one thing in two places");
}
