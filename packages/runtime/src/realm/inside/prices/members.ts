// The prices of naming, adding and listing the members of objects. A proxy's traps count their own work.
import { isProxy } from "node:util/types";
import { meter } from "../../metering/meter.ts";
import { digitSteps } from "./big-integers.ts";
import { chargeTextKey } from "./hash-keys.ts";
import { takeLastJoined } from "./joined-texts.ts";
import { holdsFloats, isAnyNaN } from "./one-nan.ts";
import { numeric, printed } from "./operators.ts";
import { chargeSize, perCall, STEPS } from "./sizes.ts";

/** V8 keeps an object's items in a hash table once an index lies this far beyond their room. */
const GAP_MAX = 1_024;
/** V8 keeps the items of a longer new list in a hash table. */
const DENSE_LENGTH_MAX = 0x200_0000;
const FIRST_ROOM = 16;
/** Adding a named member, which may make a hidden class. */
const MEMBER_STEPS = 80;
/** V8 has no fast path for a new index, because the prototype of lists is frozen. */
export const NEW_ITEM_STEPS = 30;

/** An object that is known to be no proxy. */
let lastOwner: object | undefined;
/** How many items V8 has room for, for each object to which the call has assigned an item. */
const rooms = perCall(() => new Map<object, number>());
/** The names of the call's recent copies, by their last name. V8 is slow to copy from a proxy, so one empties this map. */
const copiedShapes = perCall(() => new Map<string | undefined, string[]>());
const SHAPES_MAX = 16;
/** V8 takes about 4 steps for such a member, and 45 if the source keeps its members in a hash table. */
const KNOWN_MEMBER_STEPS = 16;
/** The lists whose items are in a hash table, each with the number of items that it has got since. */
export const SPARSE_LISTS: WeakMap<object, number> = new WeakMap();

/** A computed name of a member. */
export function name<Key>(key: Key): Key {
  if (typeof key === "string") {
    chargeTextKey(key);
    // V8 enters a new text in its table of names, and a pattern's `flags` calls eight getters.
    if (takeLastJoined(key) || key === "flags") chargeSize(MEMBER_STEPS);
  } else if (typeof key !== "number" || (key | 0) !== key) printed(key);
  return key;
}

/** A computed name in a new object. */
export function defined<Key>(key: Key): Key {
  chargeSize(3 * MEMBER_STEPS + roomSteps(key));
  return key;
}

/** The room for items that an object's first index allocates. V8 goes through that room when it lists the members. */
export function roomSteps(key: unknown): number {
  const index = indexOf(key);
  return index < GAP_MAX ? 200 + 1.5 * STEPS.item * index : 0;
}

/** NaN for a key that is no index. */
function indexOf(key: unknown): number {
  const index = typeof key === "string" && key.length <= 10 && key.charCodeAt(0) <= 57 ? +key : key;
  return typeof index === "number" && index >>> 0 === index ? index : Number.NaN;
}

/** A value that is assigned to a computed member, or to `length`. */
export function store<Value>(owner: unknown, key: unknown, value: Value): Value {
  if (typeof key !== "number" || typeof value !== "number" || !ArrayBuffer.isView(owner))
    chargeStore(owner, key, value);
  else chargeSize(10);
  return isAnyNaN(value) && holdsFloats(owner) ? (Number.NaN as Value) : value;
}

function chargeStore(owner: unknown, key: unknown, value: unknown): void {
  if (meter.call === undefined || Object(owner) !== owner) return;
  const index = indexOf(key);
  if (Number.isNaN(index) && isReplaced(owner, key)) return chargeSize(STEPS.object);
  chargeSize(typeof key === "number" ? 6 : 30);
  if (ArrayBuffer.isView(owner)) chargeElement(owner, value);
  else if (index >= 0) chargeItem(owner as object, index);
  else if (key !== "length") chargeSize(typeof key === "number" ? 2 * MEMBER_STEPS : MEMBER_STEPS);
  else if (Array.isArray(owner) && !isProxy(owner)) chargeLength(owner, value);
}

/** A named member that exists costs no hidden class. */
function isReplaced(owner: unknown, key: unknown): boolean {
  if (typeof key !== "string" || typeof owner !== "object" || key === "length") return false;
  return !isProxy(owner) && Object.hasOwn(owner as object, key);
}

function chargeLength(list: unknown[], value: unknown): void {
  // Converting another object here would run its method once more.
  const length = Object(value) === value && !Array.isArray(value) ? 0 : Number(numeric(value));
  chargeSize(40 + newListSteps(length - list.length));
  rooms().delete(list);
}

/** A value that is converted for a typed array. */
export function chargeElement(view: unknown, value: unknown): void {
  numeric(value);
  if (typeof value === "string" && (view instanceof BigInt64Array || view instanceof BigUint64Array))
    chargeSize(digitSteps(value.length / 19));
}

/** The memory of so many holes. */
export function newListSteps(length: number): number {
  return length > 0 && length <= DENSE_LENGTH_MAX ? STEPS.item * length : 0;
}

/** The receiver of `push` or `pop`. Through a proxy, V8 defines each item and the length on its slowest path. */
export function resized<List>(list: List): List {
  if (!Array.isArray(list)) return list;
  if (list !== lastOwner && isProxy(list)) chargeSize(5 * MEMBER_STEPS);
  else {
    lastOwner = list;
    if (list.length > GAP_MAX && SPARSE_LISTS.has(list)) chargeSize(MEMBER_STEPS);
  }
  return list;
}

function chargeItem(owner: object, index: number): void {
  if (owner !== lastOwner && isProxy(owner)) return;
  lastOwner = owner;
  if (index in owner) return;
  chargeSize(NEW_ITEM_STEPS);
  if (index < FIRST_ROOM)
    return chargeSize(index > 0 && index - 1 in owner ? 0 : 2 * STEPS.item * (index + FIRST_ROOM));
  chargeRoom(owner, index);
}

function chargeRoom(owner: object, index: number): void {
  const room = rooms().get(owner) ?? 0;
  if (index < room) return;
  const length = Array.isArray(owner) && !SPARSE_LISTS.has(owner) ? owner.length : 0;
  if (index < length && length <= DENSE_LENGTH_MAX) rooms().set(owner, length);
  else if (index - Math.max(room, length) < GAP_MAX && length <= DENSE_LENGTH_MAX) {
    rooms().set(owner, 1.5 * index + FIRST_ROOM);
    // The earlier room stays in memory while V8 copies its items.
    chargeSize(2 * STEPS.item * (1.5 * index + FIRST_ROOM - Math.max(room, length)));
  } else {
    // Queries of one replica share frozen lists with the commands.
    if (Array.isArray(owner) && Object.isExtensible(owner)) noteSparseItem(owner, index);
    chargeSize(2 * STEPS.entry);
  }
}

/** V8 makes a list dense again when enough of it is filled, as by a loop from its end. */
function noteSparseItem(list: unknown[], index: number): void {
  const count = (SPARSE_LISTS.get(list) ?? 0) + 1;
  if (count === 1) chargeSize(400);
  if (3 * count > Math.max(list.length, index)) SPARSE_LISTS.delete(list);
  else SPARSE_LISTS.set(list, count);
}

/** Listing so many members. V8 sorts those of a large object each time. */
export function listingSteps(count: number): number {
  return count * (count <= 16 ? 4 : Math.min(50, 12 + count / 64));
}

/** A value whose members are listed. A text or list gets a new name for each index. */
export function indexed<Value>(value: Value): Value {
  if (isProxy(value)) copiedShapes().clear();
  const isList = Array.isArray(value)
    ? !isProxy(value) && !SPARSE_LISTS.has(value)
    : ArrayBuffer.isView(value);
  if (isList || typeof value === "string") chargeSize(STEPS.entry * (value as unknown[]).length);
  return value;
}

/** Charges for listing an object's own members, and returns their names. */
export function chargedKeys(value: unknown): PropertyKey[] {
  if (meter.call === undefined || isProxy(value)) return [];
  // Versions of V8 give a function different hidden members.
  const keys = typeof value === "function" ? Object.keys(value) : Reflect.ownKeys(Object(indexed(value)));
  chargeSize(STEPS.object + roomSteps(keys[0]) / 4 + listingSteps(keys.length));
  return keys;
}

/** The operand of `for…in`, for which V8 first lists all members, and the inherited ones too. */
export function enumerated<Value>(value: Value): Value {
  if (meter.call === undefined) return value;
  const hasIndexes = typeof value === "string" || Array.isArray(value) || ArrayBuffer.isView(value);
  if (hasIndexes && !SPARSE_LISTS.has(value as object)) {
    chargeSize(typeof value === "string" ? 600 : 150);
    return indexed(value);
  }
  let each = Object(value);
  while (each !== null && each !== Object.prototype && !isProxy(each)) {
    const keys = Object.keys(each);
    chargeSize(
      20 +
        (indexOf(keys[0]) >= 0 ? 200 + roomSteps(keys[0]) / 2 + 60 * keys.length : 0) +
        2 * listingSteps(keys.length),
    );
    each = Object.getPrototypeOf(each);
  }
  return value;
}

/** A new object whose members were copied from others. */
export function copied<Made extends object>(made: Made, steps: number = STEPS.entry): Made {
  const keys = Object.keys(made);
  if (steps === STEPS.entry && isKnownShape(keys)) chargeSize(KNOWN_MEMBER_STEPS * keys.length);
  else chargeSize(steps + roomSteps(keys[0]) + keys.length * (keys.length <= 16 ? 40 : 160));
  return made;
}

/** A copy with the names of an earlier one costs no hidden classes. Notes these names. */
function isKnownShape(keys: string[]): boolean {
  if (keys.length > 16 || indexOf(keys[0]) >= 0) return false;
  const known = copiedShapes().get(keys.at(-1));
  if (known?.length === keys.length && known.every((key, at) => key === keys[at])) return true;
  if (copiedShapes().size >= SHAPES_MAX) copiedShapes().clear();
  copiedShapes().set(keys.at(-1), keys);
  return false;
}
