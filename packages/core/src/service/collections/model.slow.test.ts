// Seeded random commands, upgrades, steps and restarts, compared with a plain Map.
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { present } from "../../kernel/invariant.ts";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../state-tree/node-store.ts";
import { StateTree } from "../../state-tree/state-tree.ts";
import { textOfKey } from "../../state-tree/text-keys.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";
import { agreedRandom } from "../calling/agreed-random.ts";
import { buildService } from "../defining/define-service.ts";
import type { IndexKey, IndexRange, OrderedCollection, Range } from "../interface/collection-types.ts";
import type { Service } from "../interface/service.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { Convertible } from "../versions/convertible.ts";
import { lineOf, type ServiceVersion } from "../versions/versions.ts";
import { collection } from "./collection.ts";
import { indexBuilding } from "./errors.ts";

type Item = { group: string; rank: number; size: number; log: string };
type Items = { items: OrderedCollection<Item, string, "size", Record<string, IndexKey>> };
type Index = ((item: Item) => IndexKey | undefined) | { keys: (item: Item) => IndexKey[] };
type KeyFunctions = Record<string, Index>;
type Action = readonly [
  kind: "set" | "delete" | "move" | "look" | "fail",
  key: string,
  group: string,
  rank: number,
];

const GROUPS = [
  "",
  "a",
  "a b",
  "a!",
  "a\0",
  "ab",
  "é",
  "\u{1f600}",
  "\u{1f600}\u{10ffff}",
  "\uffff",
  "\uffffa",
];
const RANKS = [-1e300, -2, -0.5, 0, 0.25, 1, 2, 16, 1e21];
const byGroup = ({ group }: Item) => group;
const byRank = ({ rank }: Item) => (rank === 1 ? undefined : rank);
const byBoth = ({ group, rank }: Item) => [group, rank] as const;
/** Some entries have no key, and some have a key twice. */
const byLetter = { keys: ({ group, rank }: Item) => [...group, ...(rank > 0 ? group : "")] };
const byEnding = {
  keys: ({ group, rank }: Item) =>
    [...group].flatMap((_, at, all) =>
      ["a", rank < 0 ? "a" : "ab"].map((tenant): IndexKey => [tenant, all.slice(at).join("")]),
    ),
};
const itemOf = (group: string, rank: number) => ({ group, rank, size: RANKS.indexOf(rank) });

function keysIn(index: Index, item: Item): IndexKey[] {
  return typeof index === "function" ? [index(item)].filter((key) => key !== undefined) : index.keys(item);
}

/** The indexes of each version, and whether the version converts. */
const PLANS: readonly (readonly [KeyFunctions, boolean])[] = [
  [{ first: byGroup, third: byLetter }, false],
  [{ first: byGroup, second: byBoth, third: byEnding }, false],
  [{ first: byGroup, second: byBoth, third: byEnding }, true],
  [{ first: byRank, second: byEnding, third: byBoth }, false],
  [{}, true],
  [{ second: byRank, third: byLetter }, true],
];

/** A conversion that shows how often and in which order it has run. */
const convertTo = (version: number) => (item: Item) => ({
  ...item,
  rank: 1 - item.rank,
  log: item.log + version,
});

function act({ items }: Items, [kind, key, group, rank]: Action, indexes: KeyFunctions): void {
  if (kind === "fail") throw new Error("as asked");
  if (kind === "set") items.set(key, { ...itemOf(group, rank), log: "" });
  if (kind === "delete") items.delete(key);
  if (kind === "move") Object.assign(items.get(key) ?? {}, itemOf(group, rank));
  try {
    // A lookup writes the values that were changed in place, which may then be changed again.
    if (kind === "look") for (const name of Object.keys(indexes)) items.index(name).page({ limit: 1 });
  } catch (error) {
    if (!indexBuilding.is(error)) throw error;
  }
}

function versionAt(at: number): ServiceVersion {
  const [indexes, converts] = present(PLANS[at], "a plan");
  const definition = {
    name: "model",
    version: at + 1,
    previous: at > 0 ? versionAt(at - 1) : undefined,
    collections: {
      items: collection<Item>().withSums("size").withIndexes(indexes),
      other: collection<number>(),
    },
    convertEach: converts ? { items: convertTo(at + 1) } : undefined,
    commands: {
      run: (state: Items, actions: Action[]) => void actions.map((each) => act(state, each, indexes)),
    },
    queries: {
      page: ({ items }: Items, [name, range]: [string | null, Range]) =>
        (name === null ? items : items.index(name)).page(range as never),
      totals: ({ items }: Items, [name, range]: [string, IndexRange]) => [
        items.index(name).count(range),
        items.index(name).sum("size", range),
      ],
      keys: ({ items }: Items, [name, range]: [string | null, Range]) => [
        ...(name === null ? items : items.index(name)).keys(range as never),
      ],
    },
  };
  return buildService(definition as never);
}

/** A service on a state tree, as a replica runs it. */
class Machine {
  readonly #nodes = new HotNodes((bytes: Uint8Array) => hash("sha256", bytes, "binary"), new MemoryNodes());
  #tree = new StateTree(this.#nodes);
  service: Service;
  place = 0;

  constructor() {
    this.service = this.#open(0);
  }

  get background() {
    return present(this.service.state.background, "collections");
  }

  get content(): string[] {
    return [...this.#tree.entries()].map(
      ({ key, value }) => `${textOfKey(key)}=${Buffer.from(value).toString("latin1")}`,
    );
  }

  restart(): void {
    this.service = this.#open(this.place);
  }

  upgrade(place: number): void {
    const line = lineOf(versionAt(place)).slice(this.place);
    new Convertible(this.service, line).prepare(`${place + 1}`)();
    this.place = place;
    this.restart();
  }

  ask(name: string, args: unknown): unknown {
    return decodeJson(this.service.query(encodeJson([name, args])));
  }

  #open(place: number): Service {
    const { root } = this.#tree.capture();
    const service = versionAt(place).create();
    this.#tree = new StateTree(this.#nodes);
    service.state.moveInto?.(new PartEntries(this.#tree, Part.Map));
    this.#tree.adopt(root);
    return service;
  }
}

type Parts = readonly (string | number | boolean)[];
const partsOf = (key: unknown): Parts => (Array.isArray(key) ? key : [key as string]);

function compare(one: Parts, other: Parts): number {
  const at = one.findIndex((part, index) => part !== other[index]);
  if (at < 0 || at >= other.length) return one.length - other.length;
  if (typeof one[at] !== typeof other[at]) return typeof one[at] < typeof other[at] ? -1 : 1;
  return (one[at] as string) < (other[at] as string) ? -1 : 1;
}

function isIn(parts: Parts, { equals, prefix, startsWith, from, to }: IndexRange): boolean {
  const begins = (start: unknown, at: number, { length }: Parts): boolean =>
    at < length - 1 ? parts[at] === start : typeof parts[at] === "string" && parts[at].startsWith(`${start}`);
  if (startsWith !== undefined && !partsOf(startsWith).every(begins)) return false;
  if (equals !== undefined && compare(parts, partsOf(equals)) !== 0) return false;
  if (typeof prefix === "string" && !(typeof parts[0] === "string" && parts[0].startsWith(prefix)))
    return false;
  if (Array.isArray(prefix) && compare(parts.slice(0, prefix.length), prefix) !== 0) return false;
  return (
    (from === undefined || compare(parts, partsOf(from)) >= 0) &&
    (to === undefined || compare(parts, partsOf(to)) < 0)
  );
}

/** Runs the same history on a machine that restarts and on one that does not. */
class Run {
  readonly machines: readonly [Machine, Machine];
  readonly lookups = { answered: 0, refused: 0, repeated: 0 };
  model = new Map<string, Item>();
  readonly #random: () => number;
  readonly #keyCount: number;

  constructor(seed: number, keyCount: number) {
    this.machines = [new Machine(), new Machine()];
    this.#random = agreedRandom(`${seed}`.padEnd(32), 0);
    this.#keyCount = keyCount;
  }

  below(count: number): number {
    return Math.floor(this.#random() * count);
  }

  pick<Value>(values: readonly Value[]): Value {
    return values[this.below(values.length)] as Value;
  }

  command(actions: readonly Action[]): void {
    const fails = actions.some(([kind]) => kind === "fail");
    for (const { service } of this.machines) {
      const apply = () => service.apply(encodeJson(["run", actions]));
      if (fails) expect(apply).toThrow("as asked");
      else apply();
    }
    for (const [kind, key, group, rank] of fails ? [] : actions) {
      if (kind === "set") this.model.set(key, { ...itemOf(group, rank), log: "" });
      if (kind === "delete") this.model.delete(key);
      if (kind === "move") Object.assign(this.model.get(key) ?? {}, itemOf(group, rank));
    }
  }

  randomCommand(): void {
    const keys = Array.from({ length: 6 }, () => `k ${this.below(this.#keyCount)}`);
    const kinds = ["set", "set", "delete", "move", "move", "look"] as const;
    const actions = Array.from(
      { length: 12 },
      (): Action => [this.pick(kinds), this.pick(keys), this.pick(GROUPS), this.pick(RANKS)],
    );
    this.command(this.below(4) === 0 ? [...actions, ["fail", "", "", 0]] : actions);
  }

  upgrade(place: number): void {
    for (let at = this.machines[0].place + 1; at <= place; at += 1)
      if (PLANS[at]?.[1])
        this.model = new Map([...this.model].map(([key, item]) => [key, convertTo(at + 1)(item)]));
    for (const machine of this.machines) machine.upgrade(place);
  }

  step(): void {
    for (const { background } of this.machines) if (background.isPending()) background.step();
  }

  /** Pages through a random range, or the whole, of the collection and of each index. */
  check(isWhole = false): void {
    const [machine] = this.machines;
    const indexes = Object.entries(PLANS[machine.place]?.[0] ?? {});
    this.#compare(
      null,
      (_, key) => [key],
      isWhole ? {} : this.#rangeOf(() => `k ${this.below(this.#keyCount)}`, null),
    );
    for (const [name, index] of indexes) {
      const keyOf = (item: Item) => keysIn(index, item);
      const draw = () => this.pick(keyOf({ ...itemOf(this.pick(GROUPS), this.pick(RANKS)), log: "" })) ?? 1;
      if (machine.background.progress().some(({ building }) => building.includes(name))) {
        expect(() => machine.ask("page", [name, {}])).toThrow(/is being built.*try again later/);
        this.lookups.refused += 1;
      } else this.#compare(name, keyOf, isWhole ? {} : this.#rangeOf(draw, name));
    }
  }

  #rangeOf(draw: () => IndexKey, index: string | null): IndexRange {
    const [first] = partsOf(draw());
    const ranges = [{ from: draw(), to: draw() }, { prefix: typeof first === "string" ? first : [first] }];
    const startsWith = [...partsOf(draw()).slice(0, this.below(2)), this.pick(GROUPS)];
    const ofIndex = [
      { equals: draw() },
      { prefix: [first] },
      { from: [first], to: draw() },
      { startsWith },
      { startsWith, from: draw() },
    ];
    return {
      ...this.pick(index === null ? ranges : [...ranges, ...ofIndex]),
      reverse: this.below(2) === 0,
    } as IndexRange;
  }

  #compare(index: string | null, keysOf: (item: Item, key: string) => IndexKey[], range: IndexRange): void {
    const listed = [...this.model]
      .flatMap(([key, item]) => keysOf(item, key).map((each) => ({ parts: partsOf(each), key, item })))
      .filter(({ parts }) => isIn(parts, range))
      .sort((one, other) => compare(one.parts, other.parts) || compare([one.key], [other.key]));
    const { reverse, ...bounds } = range;
    if (reverse) listed.reverse();
    // A map keeps each entry at its first place.
    const rows = [...new Map(listed.map(({ key, item }) => [key, item]))];
    this.lookups.repeated += Number(rows.length < listed.length);
    if (index !== null && !this.machines[0].background.progress().some(({ summing }) => summing))
      expect(this.machines[0].ask("totals", [index, bounds])).toEqual([
        rows.length,
        rows.reduce((sum, [, { size }]) => sum + size, 0),
      ]);
    const limit = 1 + this.below(Math.min(1_000, rows.length + 1));
    const found: unknown[] = [];
    for (let after: string | null | undefined = null; after !== undefined;) {
      const paged = [index, { ...range, limit, after }];
      const page = this.machines[0].ask("page", paged) as {
        entries: [string][];
        more: boolean;
        next?: string;
      };
      if (found.length < 50)
        expect(this.machines[0].ask("keys", paged)).toEqual(page.entries.map(([key]) => key));
      found.push(...page.entries);
      expect(page.more).toBe(found.length < rows.length);
      after = page.next;
    }
    expect(decodeUtf8(encodeJson(found))).toBe(decodeUtf8(encodeJson(rows)));
    this.lookups.answered += Number(index !== null);
  }

  fill(): void {
    const keys = Array.from({ length: this.#keyCount }, (_, at) => `k ${at}`);
    for (let at = 0; at < keys.length; at += 2_000)
      this.command(
        keys.slice(at, at + 2_000).map((key) => ["set", key, this.pick(GROUPS), this.pick(RANKS)]),
      );
  }

  finish(): void {
    for (let count = 0; count < 500; count += 1) this.step();
    expect(this.machines[0].background.progress()).toEqual([]);
    this.check(true);
    expect(this.machines[1].content.join("\n") === this.machines[0].content.join("\n")).toBe(true);
  }
}

test.each([1, 2, 3, 5])(
  "indexes and conversions behave as on a Map, through upgrades and restarts (seed %i)",
  (seed) => {
    const run = new Run(seed, 450);
    run.fill();
    for (let place = 0; place < PLANS.length; place += 1 + Number(place < 4 && run.below(4) === 0)) {
      if (place > 0) run.upgrade(place);
      for (let count = 4 + run.below(12); count > 0; count -= 1) {
        run.randomCommand();
        if (run.below(3) === 0) run.step();
        if (run.below(3) === 0) run.machines[0].restart();
        run.check();
      }
    }
    run.finish();
    expect(Math.min(run.lookups.answered, run.lookups.refused)).toBeGreaterThan(5);
    expect(run.lookups.repeated).toBeGreaterThan(0);
    const indexIds = run.machines[0].content.flatMap((line) => /^.?##(\d+)#/.exec(line)?.[1] ?? []);
    expect(new Set(indexIds).size, "the rows of dropped indexes are deleted").toBe(2);
  },
);

test("steps reach every entry of a large collection that commands change meanwhile", () => {
  const run = new Run(4, 2_100);
  run.upgrade(4);
  run.fill();
  run.upgrade(5);
  const remaining = () => run.machines[0].background.progress()[0]?.remaining ?? 0;
  while (remaining() > 0) {
    const before = remaining();
    run.step();
    expect(before - remaining()).toBeGreaterThan(0);
    expect(before - remaining()).toBeLessThanOrEqual(250);
    run.randomCommand();
    run.machines[0].restart();
  }
  run.finish();
});
