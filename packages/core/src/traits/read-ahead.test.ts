// Reading ahead saves waits for the disk, and changes neither a result nor the counted work.
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { NEWEST_FEATURE_LEVEL } from "../kernel/rules.ts";
import { encodeEtcdRequest } from "../key-value/etcd/requests.ts";
import { KeyValue } from "../key-value/key-value.ts";
import { encodePut } from "../key-value/plain-operations.ts";
import { encodeRequest, type Step } from "../key-value/requests.ts";
import { PartEntries } from "../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../replica/state/tree/tree-parts.ts";
import { type Collections, collection } from "../service/collections/collection.ts";
import { buildService } from "../service/defining/define-service.ts";
import type { Invocation } from "../service/interface/invocation.ts";
import type { Service } from "../service/interface/service.ts";
import { encodeJson } from "../service/values/canonical-json.ts";
import { HotNodes } from "../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../state-tree/node-store.ts";
import { StateTree } from "../state-tree/state-tree.ts";
import { TreeHashing } from "../state-tree/tree-hashing.ts";
import { encodeUtf8 } from "../wire/utf8.ts";
import { traitsOf } from "./traits-of.ts";

const KEYS = Array.from({ length: 400 }, (_, index) => `k${1_000 + index}`);
const SOME = KEYS.slice(0, 60);
const TEXT = ".".repeat(1_500);

/** Counts a wait for each hint with a new node, and for each read that no hint has announced. */
class SlowDisk extends MemoryNodes {
  isWaitingForDisk = false;
  waits = 0;
  readonly fetched = new Set<number>();

  prefetch(ids: readonly number[]): void {
    if (ids.some((id) => !this.fetched.has(id))) this.waits += 1;
    for (const id of ids) this.fetched.add(id);
  }

  override read(id: number): Uint8Array | undefined {
    this.prefetch([id]);
    return super.read(id);
  }
}

function runCold(service: Service, fill: Uint8Array[], batch: Uint8Array[], readsAhead: boolean) {
  const disk = new SlowDisk();
  const nodes = new HotNodes((bytes) => hash("sha256", bytes, "binary"), disk);
  const tree = new StateTree(nodes);
  const context = {
    work: { units: 0 },
    featureLevel: NEWEST_FEATURE_LEVEL,
    isScheduled: false,
    check() {},
    emit() {},
  };
  const invocation = context as unknown as Invocation;
  service.state.moveInto?.(new PartEntries(tree, Part.Map));
  for (const command of fill) service.apply(command, invocation);
  const { root } = tree.capture();
  new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
  tree.adopt(nodes.rootAt(root.id));

  Object.assign(disk, { isWaitingForDisk: readsAhead, waits: 0 });
  const malformed = [[], [0], [0, 1, 255], [0, 4], [0, 32, 99]].map((bytes) => Uint8Array.from(bytes));
  const operations = [...malformed, ...batch.map((call) => Uint8Array.of(0, ...call))];
  traitsOf(service).readAhead?.([{ operations }]);
  const results = batch.map((call) => hash("sha256", service.apply(call, invocation)));
  return { disk, outcome: { results, units: context.work.units } };
}

function expectFewerWaits(create: () => Service, fill: Uint8Array[], batch: Uint8Array[]): void {
  const plain = runCold(create(), fill, batch, false);
  const ahead = runCold(create(), fill, batch, true);
  expect(ahead.outcome).toEqual(plain.outcome);
  expect(ahead.disk.waits).toBeLessThan(plain.disk.waits / 2);
  expect(ahead.disk.fetched.size).toBeLessThan(2 * plain.disk.fetched.size);
}

const transaction = (...success: Step[]): Uint8Array =>
  encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] });
const ALL = { prefix: "k", from: "", to: null, after: null };
const range = transaction({ type: "range", ...ALL, reverse: false, keysOnly: false, limit: 60 });
const etcdRange = (start: string, end: string): Uint8Array => {
  const keys = { start: encodeUtf8(start), end: encodeUtf8(end) };
  const success = [{ type: "range", keys, revision: 0, take: 60, withValues: true } as const];
  return encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
};
const value = encodeUtf8(TEXT);

test.each<[string, Uint8Array[]]>([
  ["puts", SOME.map((key) => encodePut(key, value))],
  ["transactions", SOME.map((key) => transaction({ type: "get", key }))],
  ["a range", [range]],
  ["etcd's gets", SOME.map((key) => etcdRange(key, `${key}\0`))],
  ["etcd's range", [etcdRange("k", "l")]],
])("the store reads ahead for %s", (_, batch) => {
  expectFewerWaits(() => new KeyValue(), [range, ...KEYS.map((key) => encodePut(key, value))], batch);
});

test("a range whose result is full after a few large values does not read all others", () => {
  const fill = [range, ...SOME.map((key) => encodePut(key, new Uint8Array(60_000)))];
  const fetched = (readsAhead: boolean) =>
    runCold(new KeyValue(), fill, [range], readsAhead).disk.fetched.size;
  expect(fetched(true)).toBeLessThan(2 * fetched(false));
});

const collections = {
  rows: collection<{ group: number; text: string }>().withIndexes({ byGroup: ({ group }) => group }),
};
type State = Collections<typeof collections>;
const READS = {
  page: ({ rows }: State) => rows.page({ limit: 100 }),
  reverseLoop: ({ rows }: State) => [...rows.entries({ reverse: true, limit: 100 })],
  indexPage: ({ rows }: State) => rows.index("byGroup").page({ limit: 53 }),
  indexLoop: ({ rows }: State) => [...rows.index("byGroup").entries({ equals: 3 })],
};
const add = ({ rows }: State, [key, group]: [string, number]) => void rows.set(key, { group, text: TEXT });
const table = buildService({ name: "rows", collections, commands: { add, ...READS } } as never);

test.each(Object.keys(READS))("a collection reads ahead for %s", (name) => {
  const fill = KEYS.map((key, index) => encodeJson(["add", [key, index % 7]]));
  expectFewerWaits(() => table.create(), fill, [encodeJson([name])]);
});
