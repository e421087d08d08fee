import { STAGES, type Stage, StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { present } from "../../kernel/invariant.ts";
import { Random } from "../../kernel/random.ts";
import { RETENTION_LIMITS } from "../../replica/state/retention/retention.ts";
import type { Invocation } from "../../service/interface/invocation.ts";
import { contains, type Interval, intervalOfPrefix, NO_BYTES } from "../bytes.ts";
import {
  type EtcdRange,
  type EtcdRequest,
  type EtcdStep,
  encodeEtcdRequest,
  NUMBER_MAX,
} from "../etcd/requests.ts";
import { decodeEtcdResult, type EtcdAnswer, type KeysResult } from "../etcd/results.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { nameOf, RecordKind } from "../pending-writes.ts";
import type { Stored } from "../results.ts";
import { StoreDraft } from "../store-draft.ts";

const ALL = intervalOfPrefix(NO_BYTES);
const KEYS = ["a", "a\0", "a\0\0", "a\x01", "ab", "b", "c".repeat(1000), "d", "e", "a\xfe\0", "a\xfe\x01"];
const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const only = (key: string): Interval => ({ start: bytes(key), end: bytes(`${key}\0`) });
const steps = (...success: EtcdStep[]): EtcdRequest => ({
  type: "transaction",
  compare: [],
  success,
  failure: [],
});
const put = (key: string, value: Uint8Array = NO_BYTES): EtcdStep => ({
  type: "put",
  key: bytes(key),
  value,
  lease: 0,
  withPrevious: false,
});
const remove = (keys: Interval): EtcdStep => ({ type: "delete", keys, withPrevious: false });
const range = (keys: Interval, revision: number): EtcdRange => ({
  type: "range",
  keys,
  revision,
  take: NUMBER_MAX,
  withValues: true,
});
const puts = (keyOf: (index: number) => string): EtcdRequest => ({
  type: "puts",
  puts: Array.from({ length: 128 }, (_, index) => ({ key: bytes(keyOf(index)), value: NO_BYTES, lease: 0 })),
});

function ask<Type extends EtcdAnswer["type"]>(
  store: StoreInMemory,
  request: EtcdRequest,
  type: Type,
): EtcdAnswer & { type: Type } {
  const { answer } = decodeEtcdResult(store.apply(encodeEtcdRequest(request)).slice());
  if (answer.type !== type) throw new Error(JSON.stringify(answer));
  return answer as EtcdAnswer & { type: Type };
}

function lastOf(store: StoreInMemory, request: EtcdRequest): KeysResult {
  return ask(store, request, "transaction").results.at(-1) as KeysResult;
}

function draftOf(store: StoreInMemory): StoreDraft {
  return new StoreDraft(present(store.service.state.entries ?? undefined, "a tree"), 0, {});
}

function trim(store: StoreInMemory, compactedBytesKept: number): void {
  while (draftOf(store).trimRevisionLog({ bytesKept: NUMBER_MAX, compactedBytesKept }));
}

/** The units of work of a query. */
function workOf(store: StoreInMemory, request: EtcdRequest): number {
  const work = { units: 0 };
  store.service.query(encodeEtcdRequest(request), { work } as Invocation);
  return work.units;
}

function show(stored: Stored | null | undefined): string {
  if (!stored) return "absent";
  const { createRevision, modRevision, version } = stored.revisions;
  return `${stored.value.length}×${stored.value[0]} ${createRevision} ${modRevision} ${version}`;
}

/** A store beside a copy of all keys for each revision, and a list of all changes. */
class Comparison {
  readonly store: StoreInMemory;
  readonly #random: Random;
  readonly #copies = new Map([[1, new Map<string, Stored>()]]);
  readonly #changes: { revision: number; key: string; text: string }[] = [];
  #revision = 1;
  #compacted = 1;

  constructor(seed: number, stage: Stage) {
    this.store = new StoreInMemory(stage);
    this.#random = new Random(seed);
  }

  /** Writes, and reads a key at an old revision after the writes of the same transaction. */
  write(): void {
    const random = this.#random;
    const keys = new Map(this.#copies.get(this.#revision));
    const old = this.#oldRevision();
    const read = only(this.#key());
    const known = this.#changes.length;
    const writes = Array.from({ length: random.chance(0.7) ? 1 : 5 }, () => {
      const key = random.chance(0.4) ? "b" : this.#key();
      const value = new Uint8Array(random.below(random.chance(0.15) ? 50_000 : 200)).fill(known);
      return this.#change(keys, key, random.chance(key === "b" ? 0.02 : 0.25) ? null : value);
    });
    if (this.#changes.length > known) this.#copies.set(++this.#revision, keys);
    const { entries } = lastOf(this.store, steps(...writes, range(read, old)));
    expect(entries.map((each) => nameOf(each.key) + show(each))).toEqual(this.#listed(read, old));
  }

  read(): void {
    const keys: Interval = this.#interval();
    const revision: number = this.#oldRevision();
    const found: string[] = [];
    for (let start: Uint8Array | null = keys.start; start !== null;) {
      const page = lastOf(this.store, steps(range({ ...keys, start }, revision)));
      found.push(...page.entries.map((each) => nameOf(each.key) + show(each)));
      start = page.next;
    }
    expect(found).toEqual(this.#listed(keys, revision));
  }

  watch(): void {
    const keys: Interval = this.#interval();
    const revision: number = this.#oldRevision() + 1;
    const found: string[] = [];
    let { after, compacted } = ask(this.store, { type: "locate", keys, revision }, "located");
    expect(compacted).toBeLessThanOrEqual(revision);
    for (let through = 0; through < this.#revision;) {
      const page = ask(this.store, { type: "feed", keys, after, withValues: true }, "feed");
      for (const each of page.changes)
        found.push(`${each.revision} ${nameOf(each.key)} ${show(each.before)} ${show(each.stored)}`);
      after = page.last;
      through = page.through;
    }
    const expected = this.#changes.filter(
      (each) => each.revision >= revision && contains(keys, bytes(each.key)),
    );
    expect(found).toEqual(expected.map((each) => `${each.revision} ${each.key} ${each.text}`));
  }

  compact(): void {
    this.#compacted += 1 + this.#random.below(Math.ceil((this.#revision - this.#compacted) / 2));
    ask(this.store, { type: "compact", revision: this.#compacted }, "done");
    trim(this.store, this.#random.below(2) * 50_000);
    ask(this.store, steps(range(ALL, this.#compacted - 1)), "failed");
  }

  restore(): void {
    this.store.restoreMark = 100_000;
    this.#copies.set(100_001, new Map(this.#copies.get(this.#revision)));
    this.#revision = 100_001;
    this.#compacted = 100_001;
  }

  #change(keys: Map<string, Stored>, key: string, value: Uint8Array | null): EtcdStep {
    const before = keys.get(key);
    const revision = this.#revision + 1;
    const { createRevision = revision, version = 0 } = before?.revisions ?? {};
    if (value === null) keys.delete(key);
    else
      keys.set(key, {
        value,
        revisions: { createRevision, modRevision: revision, version: version + 1, lease: 0 },
      });
    if (before || value)
      this.#changes.push({ revision, key, text: `${show(before)} ${show(keys.get(key))}` });
    return value === null ? remove(only(key)) : put(key, value);
  }

  #listed(interval: Interval, revision: number): string[] {
    const found = [...(this.#copies.get(revision) ?? [])].filter(([key]) => contains(interval, bytes(key)));
    return found.sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, stored]) => key + show(stored));
  }

  #key(): string {
    return KEYS[this.#random.below(KEYS.length)] as string;
  }

  #interval(): Interval {
    const bound = (): Uint8Array => bytes(this.#key() + ["", "\0", "\xfe", "\xff"][this.#random.below(4)]);
    return this.#random.chance(0.5) ? ALL : { start: bound(), end: bound() };
  }

  #oldRevision(): number {
    return this.#compacted + this.#random.below(this.#revision - this.#compacted + 1);
  }
}

test.each(STAGES.flatMap((stage, index) => testSeeds([index + 1]).map((seed) => [stage, seed] as const)))(
  "old reads and watches agree with a model across compactions, restarts and a restore (%s, seed %i)",
  (stage, seed) => {
    const pair = new Comparison(seed, stage);
    for (let round = 0; round < 14; round += 1) {
      if (round === 11) pair.restore();
      for (let i = 0; i < 25; i += 1) {
        if (i % 8 === 0) pair.watch();
        pair.read();
        pair.write();
        if (round > 4 && i % 12 === 0) pair.store.upgrade();
      }
      if (round % 3 === 1) pair.compact();
      pair.store.restart();
    }
  },
);

test("a key's first version takes under 1,000 units of work, after 2,560 changes of it and as many of other keys", () => {
  const store = new StoreInMemory();
  for (let i = 0; i < 40; i += 1)
    ask(
      store,
      puts((index) => (index % 2 === 0 ? "k" : `${index}`)),
      "done",
    );
  expect(lastOf(store, steps(range(only("k"), 2))).entries).toMatchObject([{ revisions: { version: 1 } }]);
  expect(workOf(store, steps(range(only("k"), 2)))).toBeLessThan(1_000);
});

test("the last key of a revision that replaces 5 MB is read without the other values, and nothing is compacted", () => {
  const store = new StoreInMemory();
  const keys = Array.from({ length: 100 }, (_, index) => `${index}`);
  for (const key of keys) lastOf(store, steps(put(key, new Uint8Array(50_000))));
  lastOf(store, steps(...keys.map((key) => put(key))));
  expect(lastOf(store, steps(range(only("99"), 101))).entries[0]?.value.length).toBe(50_000);
  expect(workOf(store, steps(range(only("99"), 101)))).toBeLessThan(1_000);
});

test("an old range over more than 10,000 newer keys has an empty page that can be continued", () => {
  const store = new StoreInMemory();
  lastOf(store, steps(put("z")));
  for (let i = 0; i * 128 <= ETCD_LIMITS.visitedKeysMax; i += 1)
    ask(
      store,
      puts((index) => `${100_000 + i * 128 + index}`),
      "done",
    );
  const { count, next } = lastOf(store, steps(range(ALL, 2)));
  expect([count, next && nameOf(next)]).toEqual([0, "110000"]);
  expect(lastOf(store, steps(range({ ...ALL, start: bytes("110000") }, 2)))).toMatchObject({
    count: 1,
    next: null,
  });
});

test("a compacted revision serves a page until it is freed, with its index and directory", () => {
  const store = new StoreInMemory();
  for (let i = 0; i < 150; i += 1)
    lastOf(store, steps(put(`${i}`, new Uint8Array(4_000)), remove(only(`${i - 1}`))));
  lastOf(store, steps(put("last")));
  const kinds: unknown[] = [RecordKind.RevisionChunk, RecordKind.Version, RecordKind.ChunkDirectory];
  const measured = (): number =>
    [...store.tree.entries()]
      .filter(({ key }) => key[1] === 0xff && kinds.includes(key[2]))
      .reduce(
        (sum, { key, value }) =>
          sum + (key[2] === RecordKind.ChunkDirectory ? 6 : 4) + key.length + value.length,
        0,
      );
  expect(draftOf(store).revisionLog?.countedBytes).toBe(measured());
  ask(store, { type: "compact", revision: 152 }, "done");
  trim(store, RETENTION_LIMITS.compactedBytesKept);
  expect(draftOf(store).revisionLog?.countedBytes).toBe(0);
  const page = { ...range(ALL, 5), type: "page" } as const;
  expect(lastOf(store, page).entries.map(({ key }) => nameOf(key))).toEqual(["3"]);
  trim(store, 1);
  expect(ask(store, page, "failed").failure).toBe("compacted");
  expect(draftOf(store).revisionLog?.chunks.storedBytes).toBe(measured());
  expect(measured()).toBeLessThan(600);
});
