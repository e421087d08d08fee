// Collections with every kind of key, index and sum, and random programs that read and change them.
import { collection } from "@destiny/core/service/collections/collection";
import type { OrderedCollection, OrderedIndex } from "@destiny/core/service/interface/collection-types";
import * as fc from "fast-check";
import {
  CHANGE,
  type Change,
  change,
  container,
  type Free,
  NUMBER,
  pick,
  READING,
  type Reading,
  read,
} from "./plain-programs.ts";

interface Row {
  amount: number;
  group: string | null;
  data: unknown;
}

const TEXTS = ["a", "ab", "b", "ba", "c"];
const INDEXES = {
  byGroup: ({ group }: Row) => group,
  byBoth: ({ group, amount }: Row) => [group ?? "", amount] as const,
};
const rows = collection<Row>();

/** Collections without sums. */
export const SIMPLE_COLLECTIONS: object = { bare: rows, indexed: rows.withIndexes(INDEXES) };

/** Collections with sums and further indexes. They can follow {@link SIMPLE_COLLECTIONS} in an upgrade. */
export const SUMMED_COLLECTIONS: object = {
  bare: rows,
  indexed: rows.withSums("amount").withIndexes({
    ...INDEXES,
    byAmount: ({ amount }) => amount,
    byEither: { keys: ({ group, amount }) => [group, pick(TEXTS, amount)] },
  }),
  paired: rows
    .withKey(["string", "number"])
    .withSums("amount")
    .withIndexes({ byGroup: { key: INDEXES.byGroup, unique: true } }),
};

const KEY_OF: Record<string, (n: number) => unknown> = {
  bare: (n) => pick(TEXTS, n),
  indexed: (n) => pick(TEXTS, n),
  paired: (n) => [pick(["a", "b"], n), n % 3],
  byGroup: (n) => pick(TEXTS, n),
  byBoth: (n) => [pick(TEXTS, n), n % 3],
  byAmount: (n) => n % 3,
  byEither: (n) => pick(TEXTS, n),
};
const INDEX_NAMES: Record<string, string[]> = {
  indexed: ["byGroup", "byBoth", "byAmount", "byEither"],
  paired: ["byGroup"],
};

/** The collection with indexes has the most accessors, so it is chosen most often. */
function nameIn(state: object, number: number): string {
  return pick([...Object.keys(state), "indexed"], number);
}

/** The bounds are numbers that select keys. */
interface DrawnRange {
  readonly bounds: Partial<Record<"prefix" | "from" | "to" | "equals", number>>;
  readonly paging: { readonly reverse?: boolean; readonly limit?: number };
}

const RANGE: fc.Arbitrary<DrawnRange> = fc.record({
  bounds: fc
    .constantFrom([], [], ["prefix"], ["from"], ["to"], ["from", "to"], ["equals"])
    .chain((names) => fc.record(Object.fromEntries(names.map((name) => [name, NUMBER])))),
  paging: fc.record({ reverse: fc.boolean(), limit: fc.integer({ min: 1, max: 3 }) }, { requiredKeys: [] }),
});

/** The arguments that an accessor may use. */
interface Given {
  readonly key: unknown;
  readonly bounds: object;
  readonly range: object;
  readonly reading: Reading;
}

type Accessor = (source: Free, given: Given) => unknown;
type MutatorName = "set" | "insert" | "delete";

// The types demand an entry for each method that collections and indexes have.
const OF_INDEX: Record<keyof OrderedIndex<Row>, Accessor[]> = {
  entries: [
    (source, { range }) => [...source.entries(range)],
    (source) => Iterator.from(source).next().value,
  ],
  keys: [
    (source, { range }) => [...source.keys(range)],
    (source, { range }) => source.keys(range).next().value,
  ],
  page: [
    (source, { range }) => source.page(range),
    (source, { range }) => source.page({ ...range, after: source.page(range).next }),
  ],
  count: [(source, { bounds }) => source.count(bounds)],
  sum: [(source, { bounds }) => source.sum("amount", bounds)],
};
const OF_COLLECTION: Record<Exclude<keyof OrderedCollection<Row>, MutatorName | "index">, Accessor[]> = {
  ...OF_INDEX,
  size: [(source) => source.size],
  has: [(source, { key }) => source.has(key)],
  get: [
    (source, { key }) => source.get(key),
    (source, { key, reading }) => read(source.get(key)?.data ?? {}, reading),
  ],
};

/** One accessor of a collection, or of one of its indexes. */
export interface Lookup extends DrawnRange {
  readonly collection: number;
  readonly index: number | null;
  readonly accessor: number;
  readonly key: number;
  readonly reading: Reading;
}

/** Draws a {@link Lookup}. */
export const LOOKUP: fc.Arbitrary<Lookup> = fc
  .tuple(
    RANGE,
    fc.record({
      collection: NUMBER,
      index: fc.oneof(fc.constant(null), NUMBER),
      accessor: NUMBER,
      key: NUMBER,
      reading: READING,
    }),
  )
  .map(([range, rest]) => ({ ...range, ...rest }));

/** Runs a lookup. */
export function lookUp(state: Free, lookup: Lookup): unknown {
  const name = nameIn(state, lookup.collection);
  const index = lookup.index === null ? undefined : pick(INDEX_NAMES[name] ?? [], lookup.index);
  const keyOf = KEY_OF[index ?? name] as (n: number) => unknown;
  const bounds = Object.fromEntries(
    Object.entries(lookup.bounds).map(([bound, n]) => [
      bound === "equals" && !index ? "from" : bound,
      keyOf(n),
    ]),
  );
  const accessor = pick(Object.values(index ? OF_INDEX : OF_COLLECTION).flat(), lookup.accessor);
  return accessor(index ? state[name].index(index) : state[name], {
    key: keyOf(lookup.key),
    bounds,
    range: { ...bounds, ...lookup.paging },
    reading: lookup.reading,
  });
}

/** One mutator of a collection. */
export interface Write {
  readonly collection: number;
  readonly mutator: number;
  readonly key: number;
  readonly row: Row;
  readonly change: Change;
}

/** Draws a {@link Write}. */
export const WRITE: fc.Arbitrary<Write> = fc.record({
  collection: NUMBER,
  mutator: NUMBER,
  key: NUMBER,
  row: fc.record({ amount: fc.nat(2), group: fc.constantFrom(null, ...TEXTS), data: container(0) }),
  change: CHANGE,
});

type Mutator = (target: Free, key: unknown, write: Write) => unknown;

const OF_METHODS: Record<MutatorName, Mutator> = {
  set: (target, key, { row }) => target.set(key, row),
  insert: (target, key, { row }) => target.has(key) || (target.insert ?? target.set)(key, row),
  delete: (target, key) => target.delete(key),
};
const MUTATORS: readonly Mutator[] = [
  ...Object.values(OF_METHODS),
  (target, key, { row }) => Object.assign(target.get(key) ?? {}, { amount: row.amount }),
  (target, key, { row }) => Object.assign(target.get(key) ?? {}, { group: row.group }),
  (target, key, write) => change(target.get(key)?.data ?? {}, [write.change]),
  (target) => {
    for (const [, row] of target.entries({ limit: 2 })) row.amount += 1;
  },
];

/** Runs writes. With `onlySets`, each of them sets its row. */
export function write(state: Free, writes: readonly Write[], onlySets = false): void {
  for (const each of writes) {
    const name = nameIn(state, each.collection);
    const mutator = onlySets ? OF_METHODS.set : pick(MUTATORS, each.mutator);
    mutator(state[name], KEY_OF[name]?.(each.key), each);
  }
}
