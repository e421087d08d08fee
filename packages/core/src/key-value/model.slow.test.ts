import { createHash } from "node:crypto";
import { STAGES, StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { intervalOfPrefix, NO_BYTES, type Selection } from "./bytes.ts";
import { type EtcdStep, encodeEtcdRequest } from "./etcd/requests.ts";
import { decodeEtcdResult, type EtcdResult } from "./etcd/results.ts";
import { decodeExisted, encodeDelete, encodePut } from "./plain-operations.ts";
import {
  type Comparison,
  encodeRequest,
  OPERATORS,
  type RangeStep,
  type Step,
  type StoreRequest,
  type TransactionRequest,
} from "./requests.ts";
import { decodeChange, decodeResult, type Revisions, type StepResult, type Stored } from "./results.ts";

const TTL = 3000;
const order = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const sha256 = (value: Uint8Array): Uint8Array => new Uint8Array(createHash("sha256").update(value).digest());

/**
 * The store as a plain map. A change writes the revision -1, which `finish` replaces once the number of
 * changes is known.
 */
class Model {
  keys = new Map<string, Stored>();
  /** When each lease expires. */
  readonly leases = new Map<number, number>();
  readonly events: { key: string; revision: number; stored: Stored | null }[] = [];
  revision = 1;
  now = 0;
  #granted = 0;
  #changes: { key: string; stored: Stored | null }[] = [];

  put(key: string, value: Uint8Array, lease: number): boolean {
    if (lease !== 0 && !this.leases.has(lease)) throw new Error("LEASE_NOT_FOUND");
    const before = this.keys.get(key)?.revisions;
    const revisions = {
      createRevision: before?.createRevision ?? -1,
      modRevision: -1,
      version: (before?.version ?? 0) + 1,
      lease,
    };
    this.keys.set(key, { value, revisions });
    this.#changes.push({ key, stored: { value, revisions } });
    return before !== undefined;
  }

  delete(key: string): boolean {
    if (this.keys.has(key)) this.#changes.push({ key, stored: null });
    return this.keys.delete(key);
  }

  finish(): number {
    const revision = this.revision + this.#changes.length;
    for (const { key, stored } of this.#changes.splice(0)) {
      const revisions = (stored?.revisions ?? {}) as { -readonly [Name in keyof Revisions]?: number };
      for (const name of ["createRevision", "modRevision"] as const)
        if (revisions[name] === -1) revisions[name] = revision;
      this.events.push({ key, revision, stored });
    }
    this.revision = revision;
    return revision;
  }

  request(request: StoreRequest): unknown {
    if (request.type === "transaction") return this.#transaction(request);
    if (request.type === "grant") this.#granted += 1;
    const lease = request.type === "grant" ? this.#granted : request.lease;
    if (request.type !== "grant" && !this.leases.has(lease)) throw new Error("LEASE_NOT_FOUND");
    if (request.type === "revoke")
      return { type: "revoked", deleted: this.#revoke(lease), revision: this.revision };
    if (request.type !== "timeToLive") this.leases.set(lease, this.now + TTL);
    const keys = request.type === "timeToLive" ? this.#keysOf(lease).map(encodeUtf8) : [];
    return {
      type: "lease",
      lease,
      ttlMillis: TTL,
      remainingMillis: (this.leases.get(lease) ?? 0) - this.now,
      keys,
    };
  }

  /**
   * Ends one lease, if the store has ended it and it is due. The store may end leases that are due together
   * in any order.
   */
  expire(lease: number): void {
    expect(this.leases.get(lease)).toBeLessThanOrEqual(this.now);
    this.#revoke(lease);
  }

  #revoke(lease: number): number {
    const keys = this.#keysOf(lease);
    for (const key of keys) this.delete(key);
    this.leases.delete(lease);
    this.finish();
    return keys.length;
  }

  #keysOf(lease: number): string[] {
    return [...this.keys.keys()].filter((key) => this.keys.get(key)?.revisions.lease === lease).sort(order);
  }

  #transaction({ compare, success, failure }: TransactionRequest): unknown {
    const before = new Map(this.keys);
    const succeeded = compare.every((each) => this.#holds(each));
    try {
      const results = (succeeded ? success : failure).map((step) => this.#step(step));
      return { type: "transaction", succeeded, results, revision: this.finish() };
    } catch (error) {
      this.keys = before;
      this.#changes = [];
      throw error;
    }
  }

  #holds({ key, target, operator, operand }: Comparison): boolean {
    const stored = this.keys.get(key);
    const numbers = {
      createRevision: 0,
      modRevision: 0,
      version: 0,
      lease: 0,
      ...stored?.revisions,
      exists: stored ? 1 : 0,
    };
    const is = (sign: number): boolean =>
      [sign === 0, sign !== 0, sign < 0, sign > 0][OPERATORS.indexOf(operator)] === true;
    if (typeof operand === "number") return is(Number(numbers[target as keyof typeof numbers]) - operand);
    return (
      stored !== undefined &&
      is(Buffer.compare(target === "value" ? stored.value : sha256(stored.value), operand))
    );
  }

  #step(step: Step): StepResult {
    if (step.type === "put") return { type: "put", existed: this.put(step.key, step.value, step.lease) };
    if (step.type === "range") return this.#range(step);
    if (step.type === "deleteRange") {
      const all = this.#select(step);
      const keys = all.slice(0, step.limit || all.length);
      for (const key of keys) this.delete(key);
      return { type: "deleteRange", deleted: keys.length, more: keys.length < all.length };
    }
    if (step.type === "get") return { type: "get", stored: this.keys.get(step.key) ?? null };
    return { type: "delete", existed: this.delete(step.key) };
  }

  #range({ after, reverse, limit, keysOnly, ...selection }: RangeStep): StepResult {
    const keys = this.#select(selection).filter(
      (key) => after === null || order(key, after) * (reverse ? -1 : 1) > 0,
    );
    const entries = (reverse ? keys.reverse() : keys).slice(0, limit).map((key) => {
      const { value, revisions } = this.keys.get(key) as Stored;
      return { key: encodeUtf8(key), revisions, value: keysOnly ? new Uint8Array(0) : value };
    });
    return { type: "range", entries, more: keys.length > limit };
  }

  #select({ prefix, from, to }: Selection): string[] {
    const isIn = (key: string): boolean =>
      key.startsWith(prefix) && order(key, from) >= 0 && (to === null || order(key, to) < 0);
    return [...this.keys.keys()].filter(isIn).sort(order);
  }
}

// UTF-16 orders the last two keys the other way round.
const key = fc.constantFrom("", "a", "a\0", "a/1", "a/2", "a0", "b", "\uffff", "😀");
const value = fc.constantFrom(Uint8Array.of(), Uint8Array.of(1), new Uint8Array(129).fill(1));
const lease = fc.integer({ min: 1, max: 3 });
const orNull = fc.option(key, { freq: 2 });
const selection = {
  prefix: fc.constantFrom("", "a", "a/"),
  from: fc.oneof(fc.constant(""), key),
  to: orNull,
};
const of = <const T>(...values: T[]): fc.Arbitrary<T> => fc.constantFrom(...values);
const put = fc.record({ type: of("put"), key, value, lease: fc.oneof(of(0), lease) });
const step: fc.Arbitrary<Step> = fc.oneof(
  put,
  put,
  fc.record({ type: of("get", "delete"), key }),
  fc.record({ type: of("deleteRange"), ...selection, limit: fc.nat(2) }),
  fc.record({
    type: of("range"),
    ...selection,
    after: orNull,
    limit: of(1, 2, 9),
    reverse: fc.boolean(),
    keysOnly: fc.boolean(),
  }),
);
const compared = { key, operator: of(...OPERATORS) };
const comparison: fc.Arbitrary<Comparison> = fc.oneof(
  fc.record({ ...compared, target: of("value"), operand: value }),
  fc.record({ ...compared, target: of("digest"), operand: value.map(sha256) }),
  fc.record({
    ...compared,
    target: of("exists", "version", "createRevision", "modRevision", "lease"),
    operand: fc.nat(4),
  }),
);
const steps = fc.array(step, { maxLength: 4 });
const transaction = fc.record({
  type: of("transaction"),
  withRevisions: of(true),
  compare: fc.array(comparison, { maxLength: 2 }),
  success: steps,
  failure: steps,
});
const action = fc.oneof(
  { arbitrary: transaction, weight: 5 },
  fc.record({ type: of("grant"), ttlMillis: of(TTL) }),
  fc.record({ type: of("keepAlive", "keepAlive", "revoke", "timeToLive"), lease }),
  fc.record({ type: of("plain"), key, value: fc.option(value) }),
  fc.record({ type: of("wait"), millis: of(1000, 1999) }),
  fc.record({ type: of("upgrade") }),
);

function outcomeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return /LEASE_NOT_FOUND/.exec(String(error))?.[0] ?? error;
  }
}

function wait(store: StoreInMemory, model: Model, millis: number): void {
  const seen = store.events.length;
  store.advance(millis);
  model.now += millis;
  const ended = store.events
    .slice(seen)
    .map((event) => model.keys.get(decodeUtf8(event.key))?.revisions.lease ?? 0);
  const due = [...model.leases].filter(([, at]) => at <= model.now).map(([id]) => id);
  for (const id of new Set([...ended, ...due])) model.expire(id);
}

function act(
  store: StoreInMemory,
  model: Model,
  next: typeof action extends fc.Arbitrary<infer A> ? A : never,
): void {
  if (next.type === "upgrade") return void store.upgrade();
  if (next.type === "wait") return wait(store, model, next.millis);
  if (next.type !== "plain") {
    const actual = outcomeOf(() => decodeResult(store.apply(encodeRequest(next))));
    return expect(actual).toEqual(outcomeOf(() => model.request(next)));
  }
  const existed = decodeExisted(
    store.apply(next.value === null ? encodeDelete(next.key) : encodePut(next.key, next.value)),
  );
  expect(existed).toBe(next.value === null ? model.delete(next.key) : model.put(next.key, next.value, 0));
  model.finish();
}

test.each(STAGES)(
  "results and events equal those of a plain map, with transactions, leases, and keys from before the revisions (%s)",
  async (stage) => {
    const revisionLog = fc.property(
      fc.array(key, { maxLength: 4 }),
      fc.array(action, { maxLength: 40, size: "max" }),
      (older, actions) => {
        const store = new StoreInMemory(stage);
        const model = new Model();
        for (const each of older) {
          store.apply(encodePut(each, Uint8Array.of(1)));
          model.keys.set(each, {
            value: Uint8Array.of(1),
            revisions: { createRevision: 1, modRevision: 1, version: 1, lease: 0 },
          });
        }
        for (const next of [{ type: "grant", ttlMillis: TTL } as const, ...actions]) act(store, model, next);

        const [start, ...changes] = store.events;
        expect(start?.type).toBe("start");
        expect(changes.map((event) => ({ key: decodeUtf8(event.key), ...decodeChange(event.data) }))).toEqual(
          model.events,
        );
        expect(store.events.length).toBe(model.revision);
        expect(store.service.state.size).toBe(model.keys.size);
      },
    );
    await fc.assert(revisionLog, { numRuns: 80 });
  },
);

function etcdOperation(...success: EtcdStep[]): Uint8Array {
  return encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
}

/** All keys at each etcd revision from 1 on, computed from the model's events. */
function copiesOf({ events }: Model): Map<string, Stored>[] {
  const copies = [new Map<string, Stored>()];
  for (const [index, { key, revision, stored }] of events.entries()) {
    if (revision !== events[index - 1]?.revision) copies.push(new Map(copies.at(-1)));
    const keys = copies.at(-1) as Map<string, Stored>;
    const modRevision = copies.length;
    const createRevision = keys.get(key)?.revisions.createRevision ?? modRevision;
    if (stored === null) keys.delete(key);
    else keys.set(key, { ...stored, revisions: { ...stored.revisions, createRevision, modRevision } });
  }
  return copies;
}

test.each(STAGES)(
  "a revision log changes no result or event, counts one revision for each operation, and shows every old revision (%s)",
  async (stage) => {
    const revisionLog = fc.property(fc.array(action, { maxLength: 40, size: "max" }), (actions) => {
      const store = new StoreInMemory(stage);
      const model = new Model();
      store.apply(etcdOperation());
      for (const next of actions) act(store, model, next);
      const changes = store.events
        .slice(1)
        .map(({ key, data }) => ({ key: decodeUtf8(key), ...decodeChange(data) }));
      expect(changes).toEqual(model.events);

      const copies = copiesOf(model);
      for (const [index, copy] of copies.entries()) {
        const keys = intervalOfPrefix(NO_BYTES);
        const read = etcdOperation({ type: "range", keys, revision: index + 1, take: 99, withValues: true });
        const entries = [...copy]
          .sort(([a], [b]) => order(a, b))
          .map(([key, stored]) => ({ key: encodeUtf8(key), ...stored }));
        const revision = copies.length;
        const results = [{ type: "range", revision, count: entries.length, entries, next: null }] as const;
        const expected: EtcdResult = { revision, answer: { type: "transaction", succeeded: true, results } };
        expect(decodeEtcdResult(store.query(read))).toEqual(expected);
      }
    });
    await fc.assert(revisionLog, { numRuns: 40 });
  },
);
