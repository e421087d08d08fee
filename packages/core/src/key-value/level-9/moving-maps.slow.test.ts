import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { Random } from "../../kernel/random.ts";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { toHex } from "../../wire/hex.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { ALL_KEYS } from "../bytes.ts";
import { type EtcdRequest, type EtcdStep, encodeEtcdRequest } from "../etcd/requests.ts";
import { decodeEtcdResult } from "../etcd/results.ts";
import { RecordKind } from "../pending-writes.ts";
import { encodePut } from "../plain-operations.ts";
import { encodeRequest, type Step } from "../requests.ts";
import { decodeResult } from "../results.ts";
import { StoreDraft } from "../store-draft.ts";

const KEYS = 4_500;
const NODES: unknown[] = [
  RecordKind.IndexNode,
  RecordKind.LeaseKeysNode,
  RecordKind.ListedLeasesNode,
  RecordKind.VersionNode,
];
const nameOf = (number: number): string => String(number).padStart(4, "0");
const keyOf = (number: number): Uint8Array => encodeUtf8(nameOf(number));
const own = (...success: Step[]): Uint8Array =>
  encodeRequest({ type: "transaction", withRevisions: true, compare: [], success, failure: [] });
const etcd = (...success: EtcdStep[]): EtcdRequest => ({
  type: "transaction",
  compare: [],
  success,
  failure: [],
});
const page = (from: string, limit: number, reverse = false): Step => {
  const bounds = reverse ? { from: "", to: from } : { from, to: null };
  return { type: "range", prefix: "", ...bounds, after: null, limit, reverse, keysOnly: false };
};

function nodesIn(store: StoreInMemory): number {
  return [...store.tree.entries()].filter(({ key }) => key[1] === 0xff && NODES.includes(key[2])).length;
}

/** A store that is raised, beside one that stays at level 9. */
class Twins {
  readonly raised = new StoreInMemory("across the raise");
  readonly kept = new StoreInMemory("level 9");
  revision = 1;

  /** Three quarters of the keys have the lease 10, and the index of versions has half of them. */
  constructor() {
    this.ask({ type: "lease", request: { type: "grant", ttlMillis: 60_000 } });
    for (let first = 0; first < KEYS; first += 100) {
      const numbers = Array.from({ length: 100 }, (_, index) => first + index);
      const puts = numbers.map((number) => this.putOf(number));
      this.ask(etcd(...puts, ...(first % 200 === 0 ? puts : [])));
    }
  }

  putOf(number: number): EtcdStep {
    const value = new Uint8Array(number % 50 === 0 ? 300 : number % 9).fill(this.revision);
    return { type: "put", key: keyOf(number), value, lease: number % 4 === 0 ? 0 : 10, withPrevious: true };
  }

  apply(operation: Uint8Array): Uint8Array {
    const result = this.kept.apply(operation).slice();
    expect(toHex(this.raised.apply(operation))).toBe(toHex(result));
    return result;
  }

  ask(request: EtcdRequest): void {
    const { revision, answer } = decodeEtcdResult(this.apply(encodeEtcdRequest(request)));
    expect(answer.type).not.toBe("failed");
    this.revision = revision;
  }

  expectEqualEvents(): void {
    const eventsOf = ({ events }: StoreInMemory) =>
      events.map(({ key, data }) => toHex(key) + toHex(data)).join();
    expect(eventsOf(this.raised) === eventsOf(this.kept)).toBe(true);
  }
}

/** Reads and writes beside a key. */
function useAt(twins: Twins, number: number, random: Random): void {
  const near = (): number => Math.max(0, number + random.below(9) - 4);
  const keys = { start: keyOf(Math.max(0, number - 40)), end: keyOf(number + 40) };
  const range = { type: "range", keys, revision: 0, take: 50, withValues: true } as const;
  const deleted = { start: keyOf(near()), end: keyOf(near()) };
  twins.ask(etcd(twins.putOf(near()), { type: "delete", keys: deleted, withPrevious: true }, range));
  twins.ask(etcd({ ...range, revision: 2 + random.below(twins.revision - 1) }));
  twins.apply(own(page(nameOf(number + 20), 40, true), { type: "delete", key: nameOf(near()) }));
  twins.ask({ type: "leaseKeys", lease: 10, from: keys.start });
  twins.ask({ type: "leases" });
}

test.each(testSeeds([1]))("a store answers as at level 9 after each step of its move (seed %i)", (seed) => {
  const random = new Random(seed);
  const twins = new Twins();
  const { raised } = twins;
  while (!raised.isSorted) raised.upgrade();
  let steps = 0;
  for (let isMoving = true; isMoving; steps += 1) {
    // The steps of these maps end near the keys 550, 2,050 and 4,100, and elsewhere by chance.
    for (const number of [550, 2_048, 4_096, random.below(KEYS)]) useAt(twins, number, random);
    for (let from = 0; from < KEYS; from += 900) twins.apply(own(page(nameOf(from), 1_000)));
    twins.ask(etcd({ type: "range", keys: ALL_KEYS, revision: 20, take: 9_999, withValues: true }));
    raised.restart();
    isMoving = raised.upgrade();
    expect(raised.tree.bytesOf(Part.Map)).toBeLessThan(twins.kept.tree.bytesOf(Part.Map));
  }
  expect(steps).toBeGreaterThan(4);
  expect(nodesIn(raised)).toBe(0);

  twins.ask({ type: "lease", request: { type: "revoke", lease: 10 } });
  twins.ask(etcd({ type: "delete", keys: ALL_KEYS, withPrevious: false }));
  twins.expectEqualEvents();
  twins.ask(etcd(twins.putOf(0)));
  twins.ask({ type: "compact", revision: twins.revision });
  raised.eraseCompacted();
  expect(
    new StoreDraft(new PartEntries(raised.tree, Part.Map), 0, {}).revisionLog?.chunks.storedBytes,
  ).toBeLessThan(200);
  const kinds = [...raised.tree.entries()].filter(({ key }) => key[1] === 0xff).map(({ key }) => key[2]);
  expect(kinds.filter((kind) => (kind as number) >= RecordKind.KeyRevisions)).toEqual([
    RecordKind.KeyRevisions,
  ]);
});

test.each<[string, EtcdRequest]>([
  ["a range", etcd({ type: "delete", keys: ALL_KEYS, withPrevious: false })],
  ["a lease", { type: "lease", request: { type: "revoke", lease: 10 } }],
])("the deletion of %s continues between the steps of the move", (_, deletion) => {
  const twins = new Twins();
  const { raised, kept } = twins;
  raised.holdsSteps = true;
  twins.ask(deletion);
  raised.step();
  while (!raised.isSorted) raised.upgrade();
  while (raised.step()) raised.upgrade();
  while (kept.step());
  twins.expectEqualEvents();
  twins.apply(own(page("", 1_000)));
  while (raised.upgrade());
  expect(nodesIn(raised)).toBe(0);
});

test("an index that was half built at the raise is needed no more, and keeps the revisions that it has", () => {
  const store = new StoreInMemory("across the raise");
  for (let number = 0; number < KEYS; number += 1) store.apply(encodePut(nameOf(number), keyOf(number)));
  expect(decodeResult(store.apply(own(page("", 1))))).toEqual({ type: "indexing" });
  store.apply(encodePut("0001", keyOf(7)));
  const entries = Array.from({ length: 1_000 }, (_, number) => ({
    key: keyOf(number),
    value: keyOf(number === 1 ? 7 : number),
    revisions: { version: number === 1 ? 2 : 1 },
  }));
  while (!store.isSorted) store.upgrade();
  do expect(decodeResult(store.query(own(page("", 1_000))))).toMatchObject({ results: [{ entries }] });
  while (store.upgrade());
  expect(nodesIn(store)).toBe(0);
});
