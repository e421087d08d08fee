// Random states of plain data, and random programs that read and change them.
// biome-ignore-all lint/suspicious/noAssignInExpressions: each mutator is one assignment.
import * as fc from "fast-check";

// biome-ignore lint/suspicious/noExplicitAny: random programs have no static types.
export type Free = any;

/** Few keys and values, so that reads and writes often meet. */
const KEYS = ["a", "b", "0"] as const;
const LEAF = fc.constantFrom<unknown>(0, 1, 2, "x", null);

/** A list or an object, with up to this many levels below it. */
export function container(depth: number): fc.Arbitrary<Free> {
  const child = depth === 0 ? LEAF : fc.oneof(LEAF, { arbitrary: container(depth - 1), weight: 3 });
  const members = Object.fromEntries(KEYS.map((key) => [key, child]));
  return fc.oneof(
    fc.array(child, { maxLength: 3 }),
    fc.record(members, { requiredKeys: [], noNullPrototype: true }),
  );
}

/** Each number is equally likely. fast-check otherwise prefers those near the bounds. */
export const NUMBER: fc.Arbitrary<number> = fc.noBias(fc.nat(9_999));

/** The item that a drawn number selects. */
export function pick<Item>(items: readonly Item[], number: number): Item {
  return items[number % items.length] as Item;
}

type Accessor = (place: Free, n: number) => unknown;
type Mutator = (place: Free, n: number, value: Free) => unknown;

const isContainer = (value: unknown): boolean => typeof value === "object" && value !== null;
const keyIn = (place: Free, n: number): string | number => (Array.isArray(place) ? n % 3 : pick(KEYS, n));
const byType = (a: unknown, b: unknown): number => (typeof a).length - (typeof b).length;

const CHANGING_METHODS: Record<string, Mutator> = {
  copyWithin: (list, n) => list.copyWithin(n % 2, n % 3),
  fill: (list, n, value) => list.fill(value, n % 3),
  pop: (list) => list.pop(),
  push: (list, _, value) => list.push(value),
  reverse: (list) => list.reverse(),
  shift: (list) => list.shift(),
  sort: (list) => list.sort(byType),
  splice: (list, n, value) => list.splice(n % 3, n % 2, ...(n % 5 < 2 ? [] : [value])),
  unshift: (list, _, value) => list.unshift(value),
};

/** Calls a method of arrays that changes nothing. It gets a callback if it takes one, and otherwise a number. */
function callMethod(list: Free, name: string, n: number): unknown {
  const takesCallback = /^(every|some|filter|find|flatMap|map|forEach|reduce|toSorted)/.test(name);
  const callback = name === "toSorted" ? byType : (item: unknown) => item;
  const result = list[name](takesCallback ? callback : n % 3, ...(name === "with" ? [0] : []));
  return result instanceof Iterator ? [...result] : result;
}

const ACCESSORS: readonly Accessor[] = [
  (place) => place,
  (place) => typeof place,
  (place, n) => place[keyIn(place, n)],
  (place, n) => keyIn(place, n) in place,
  (place, n) => Object.hasOwn(place, keyIn(place, n)),
  (place, n) => Object.getOwnPropertyDescriptor(place, keyIn(place, n))?.value,
  (place) => Reflect.ownKeys(place),
  (place) => Object.keys(place),
  (place) => Object.values(place),
  (place) => Object.entries(place),
  (place) => ({ ...place }),
  (place) => JSON.stringify(place),
  (place) => String(place),
  (place) => {
    for (const key in place) return key;
    return null;
  },
];

const LIST_ACCESSORS: readonly Accessor[] = [
  ...ACCESSORS,
  (list) => list.length,
  (list) => [...list],
  ...Object.getOwnPropertyNames(Array.prototype)
    .filter((name) => !["length", "constructor"].includes(name) && !Object.hasOwn(CHANGING_METHODS, name))
    .map((name): Accessor => {
      return (list, n) => callMethod(list, name, n);
    }),
];

const MUTATORS: readonly Mutator[] = [
  (place, n, value) => (place[keyIn(place, n)] = value),
  (place, n) => (place[keyIn(place, n)] = n),
  (place, n) => (place[keyIn(place, n)] = undefined),
  (place, n) => delete place[keyIn(place, n)],
  (place, _, value) => Object.assign(place, value),
];

const LIST_MUTATORS: readonly Mutator[] = [
  ...MUTATORS,
  ...Object.values(CHANGING_METHODS),
  (list, n) => (list.length = n % 3),
];

const PATH = fc.array(NUMBER, { maxLength: 3 });

/** Follows a path as far as it leads through lists and objects. */
function follow(root: Free, path: readonly number[]): Free {
  let place = root;
  for (const n of path) {
    const next = place[keyIn(place, n)];
    if (isContainer(next)) place = next;
  }
  return place;
}

/** A path, and accessors of which each is applied to the result of the one before. */
export interface Reading {
  readonly path: number[];
  readonly steps: [accessor: number, n: number][];
}

/** Draws a {@link Reading}. */
export const READING: fc.Arbitrary<Reading> = fc.record({
  path: PATH,
  steps: fc.array(fc.tuple(NUMBER, NUMBER), { minLength: 1, maxLength: 2 }),
});

/** Runs a reading on a list or an object. */
export function read(root: Free, { path, steps }: Reading): unknown {
  let value = follow(root, path);
  for (const [accessor, n] of steps)
    if (isContainer(value))
      value = pick(Array.isArray(value) ? LIST_ACCESSORS : ACCESSORS, accessor)(value, n);
  return value;
}

/** A mutator for the end of a path. It stores a new value, or the object at the end of `source`. */
export interface Change {
  readonly path: number[];
  readonly mutator: number;
  readonly n: number;
  readonly value: unknown;
  readonly source: number[] | null;
}

/** Draws a {@link Change}. */
export const CHANGE: fc.Arbitrary<Change> = fc.record({
  path: PATH,
  mutator: NUMBER,
  n: NUMBER,
  value: fc.oneof(LEAF, container(1)),
  source: fc.oneof({ arbitrary: fc.constant(null), weight: 3 }, PATH),
});

/** Finds all places before the first change, so that later changes go to objects that have moved. */
export function change(root: Free, changes: readonly Change[]): void {
  const found = changes.map((each) => ({
    ...each,
    place: follow(root, each.path),
    value: each.source === null ? each.value : follow(root, each.source),
  }));
  for (const { place, mutator, n, value } of found)
    pick(Array.isArray(place) ? LIST_MUTATORS : MUTATORS, mutator)(place, n, value);
}
