import { hash } from "node:crypto";
import { setImmediate as turn } from "node:timers/promises";
import { intervalOfPrefix, NO_BYTES } from "@destiny/core/key-value/bytes";
import { type EtcdRequest, encodeEtcdRequest, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import { type BranchResult, decodeEtcdResult, type KeysResult } from "@destiny/core/key-value/etcd/results";
import { RevisionKind, setRevision } from "@destiny/core/key-value/result-revisions";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { AddressQuotas } from "../http/address-quotas.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { firstPageOf, RangePages } from "./range-pages.ts";
import { ReadAhead } from "./read-ahead.ts";

const KEYS = Array.from({ length: 100 }, (_, i) => `${100 + i}`);

/** A store of 10 MB that answers all waiting pages in rounds, the newest page first. */
class Rounds {
  /** The number of pages in each round. */
  readonly pages: number[] = [];
  readonly places: AddressQuotas;
  roundMillis = 100;
  edit = (page: KeysResult): KeysResult => page;
  readonly store = new StoreInMemory();
  readonly #pace = { pageMillis: Number.POSITIVE_INFINITY };
  readonly #waiting: (() => void)[] = [];
  readonly #valueBytes: number;
  readonly #start: Uint8Array;

  constructor(places = 8, keys = KEYS, valueBytes = 100_000) {
    this.#valueBytes = valueBytes;
    this.#start = keys === KEYS ? NO_BYTES : Buffer.from("k/");
    this.places = new AddressQuotas(places);
    const batch = keys === KEYS ? 1 : 128;
    for (let at = 0; at < keys.length; at += batch) this.#put(keys.slice(at, at + batch), valueBytes);
  }

  /** Lists the keys that have their first value. Keys are added and changed in each round. */
  async list(take = NUMBER_MAX, valuesWanted = take): Promise<{ keys: string[]; count: number }> {
    const step = {
      type: "range",
      keys: intervalOfPrefix(this.#start),
      revision: 0,
      take,
      withValues: true,
    } as const;
    const ask = async (request: EtcdRequest) => {
      await new Promise<void>((resolve) => this.#waiting.unshift(resolve));
      return { answer: { results: [this.edit(this.#query(request))] } };
    };
    const timing = { runningMillis: () => this.pages.length * this.roundMillis };
    const store = { timing, ask } as unknown as EtcdStore;
    const ahead = new ReadAhead(timing, this.places, "", this.#pace);
    const first = this.#query({
      type: "transaction",
      compare: [],
      success: [firstPageOf(step)],
      failure: [],
    });
    const range = new RangePages({ store, call: { isOver: false }, ahead }, step, first);
    const keys: string[] = [];
    const visit = ({ entries }: KeysResult): void => {
      for (const { key, value } of entries)
        keys.push(value.length === this.#valueBytes ? `${Buffer.from(key)}` : "later");
    };
    await Promise.all([range.all(visit, () => keys.length >= valuesWanted), this.#answer()]);
    return { keys, count: range.count };
  }

  async #answer(): Promise<void> {
    for (await turn(); this.#waiting.length > 0; await turn()) {
      this.pages.push(this.#waiting.length);
      for (const key of [`${190 - this.pages.length}`, `150-${this.pages.length}`]) this.#put([key], 1);
      for (const resolve of this.#waiting.splice(0)) resolve();
    }
  }

  #put(keys: readonly string[], bytes: number): void {
    const puts = keys.map((key) => ({ key: Buffer.from(key), value: new Uint8Array(bytes), lease: 0 }));
    this.store.apply(encodeEtcdRequest({ type: "puts", puts }));
  }

  #query(request: EtcdRequest): KeysResult {
    const { answer } = decodeEtcdResult(this.store.query(encodeEtcdRequest(request)));
    return (answer as BranchResult).results[0] as KeysResult;
  }
}

test.each([
  { take: NUMBER_MAX, places: 8, roundMillis: 100, pages: [1, 6] },
  { take: 60, places: 8, roundMillis: 100, pages: [1, 3] },
  { take: 15, places: 8, roundMillis: 100, pages: [1] },
  { take: NUMBER_MAX, places: 2, roundMillis: 100, pages: [1, 3, 3] },
  { take: NUMBER_MAX, places: 0, roundMillis: 100, pages: [1, 1, 1, 1, 1, 1, 1] },
  { take: NUMBER_MAX, places: 8, roundMillis: 4_000, pages: [1, 1, 1, 1, 1, 1, 1] },
])(
  "sections give the keys of one revision, with $places places and $roundMillis ms in rounds of $pages pages",
  async (given) => {
    const rounds = new Rounds(given.places);
    rounds.roundMillis = given.roundMillis;
    expect(await rounds.list(given.take)).toEqual({ keys: KEYS.slice(0, given.take), count: 100 });
    expect(rounds.pages).toEqual(given.pages);
    expect(rounds.places.hasRoom("", 2 * given.places), "all places are free").toBe(true);
  },
);

test("a section that ends early is continued", async () => {
  const rounds = new Rounds();
  rounds.edit = (page) => {
    const count = page.entries.length > 50 ? 50 : 9;
    const next = page.entries[count]?.key;
    return next === undefined ? page : { ...page, count, entries: page.entries.slice(0, count), next };
  };
  expect(await rounds.list()).toEqual({ keys: KEYS, count: 100 });
});

test("once sizes suffice, one page has those of all further sections", async () => {
  const rounds = new Rounds(1);
  expect(await rounds.list(NUMBER_MAX, 30)).toEqual({ keys: KEYS, count: 100 });
  expect(rounds.pages).toEqual([1, 2, 1]);
});

test.each([1, 2])("pages that fail in round %i fail the range, and free their places", async (round) => {
  const rounds = new Rounds();
  rounds.edit = (page) => (rounds.pages.length < round ? page : expect.unreachable("lost"));
  await expect(rounds.list()).rejects.toThrow("lost");
  await turn();
  expect(rounds.places.hasRoom("", 16)).toBe(true);
});

const counter = (i: number): string => `k/${String(i).padStart(8, "0")}`;
test.each([
  { name: "counters", keyOf: counter },
  { name: "random ids", keyOf: (i: number) => `k/${hash("md5", `${i}`)}` },
  {
    name: "keys that become denser",
    keyOf: (i: number) => counter(i < 5_000 ? 9 * i : 40_000 + i),
  },
])("small entries with $name are read in two rounds", async ({ keyOf }) => {
  const keys = Array.from({ length: 14_000 }, (_, i) => keyOf(i)).sort();
  const rounds = new Rounds(8, keys, 420);
  rounds.roundMillis = 250;
  expect(await rounds.list()).toEqual({ keys, count: keys.length });
  expect(rounds.pages).toHaveLength(2);
  expect(await rounds.list(9_000)).toEqual({ keys: keys.slice(0, 9_000), count: keys.length });
});

test.each([
  { roundMillis: 100, pages: [7] },
  { roundMillis: 9_000, pages: [1, 1, 1, 1, 1, 1, 1] },
])("a changed range is read again in rounds of $pages pages", async ({ roundMillis, pages }) => {
  const rounds = new Rounds();
  rounds.roundMillis = roundMillis;
  await rounds.list();
  const before = rounds.pages.length;
  const { keys, count } = await rounds.list();
  expect(keys.filter((key) => key !== "later")).toEqual(KEYS.toSpliced(90 - before, before));
  expect([keys.length, count]).toEqual([100 + before, 100 + before]);
  expect(rounds.pages.slice(before)).toEqual(pages);
});

test("a member can erase the revision of a range that asks for cuts in front of an empty transaction", () => {
  const empty = { type: "transaction", compare: [], success: [], failure: [] } as const;
  const range = { keys: intervalOfPrefix(NO_BYTES), revision: 0, take: 99, withValues: true, withCuts: true };
  const request = encodeEtcdRequest({ ...empty, success: [{ type: "range", ...range }, empty] });
  const result = new Rounds().store.query(request);
  setRevision(result, RevisionKind.Etcd, 0);
  expect(decodeEtcdResult(result).answer).toMatchObject({ results: [{ revision: 0 }, { results: [] }] });
});
