import { hash as hashWith } from "node:crypto";
import { expect, test } from "vitest";
import { Random } from "../../../kernel/random.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../kernel/rules.ts";
import { collection } from "../../../service/collections/collection.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import type { Service } from "../../../service/interface/service.ts";
import { encodeJson, type Json } from "../../../service/values/canonical-json.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { FEED_ITEMS_MAX, type Push } from "../../../wire/clients/live-messages.ts";
import { encodeOutcome } from "../../../wire/clients/reply.ts";
import { OperationRunner } from "../../execution/operation-runner.ts";
import type { Feed, Outlet } from "./feed.ts";
import { LIVE_LIMITS } from "./limits.ts";
import { LiveFeeds } from "./live-feeds.ts";
import { SharedResults } from "./shared-results.ts";

const hash = (bytes: Uint8Array): string => hashWith("sha256", bytes, "binary");
type Item = { n: number; secret?: number };
type Write = { key: string; n: number };

const KEYS = ["a", "a1", "a2", "b", "b1", "c"];
const stored = defineService({
  name: "stored",
  collections: { items: collection<Item>().withIndexes({ n: ({ n }) => n }) },
  commands: {
    set: ({ items }, { key, n }: Write) => items.set(key, { n }),
    edit: ({ items }, { key, n }: Write) => Object.assign(items.get(key) ?? {}, { secret: n }),
    remove: ({ items }, { key }: Write) => items.delete(key),
  },
  queries: {
    get: ({ items }, key: string) => items.get(key)?.n,
    has: ({ items }, key: string) => items.has(key),
    size: ({ items }) => items.size,
    prefix: ({ items }, prefix: string) => [...items.entries({ prefix })],
    next: ({ items }, from: string) => [...items.keys({ from, limit: 1 })],
    before: ({ items }, to: string) => items.page({ to, limit: 1, reverse: true }),
    equal: ({ items }, key: string) => [...items.index("n").keys({ equals: KEYS.indexOf(key) })],
  },
});
const plain = defineService({
  name: "plain",
  initial: () => ({ items: {} as Record<string, Item | undefined>, list: [] as Item[] }),
  commands: {
    set: ({ items }, { key, n }: Write) => void Object.assign(items, { [key]: { n } }),
    edit: ({ items }, { key, n }: Write) => Object.assign(items[key] ?? {}, { secret: n }),
    remove: ({ items }, { key }: Write) => delete items[key],
    unset: ({ items }, { key }: Write) => void Object.assign(items, { [key]: undefined }),
    replace: (state, { key, n }: Write) => void Object.assign(state, { items: { [key]: { n } } }),
    push: ({ items, list }, { key, n }: Write) => list.push(items[key] ?? { n }),
    shift: ({ list }) => list.shift(),
    editFirst: ({ list }, { n }: Write) => Object.assign(list[0] ?? {}, { n }),
  },
  queries: {
    get: ({ items }, key: string) => items[key]?.n,
    has: ({ items }, key: string) => key in items,
    own: ({ items }, key: string) => Object.hasOwn(items, key),
    names: ({ items }) => Reflect.ownKeys(items).length,
    item: ({ list }, key: string) => list[KEYS.indexOf(key)],
    length: ({ list }) => list.length,
    all: (state) => state,
  },
});
const queryOf = (call: Json): Uint8Array => encodeOperation(OperationKind.Query, encodeJson(call));

function outletOf(take: (push: Push) => void, end: Outlet["end"] = () => undefined): Outlet {
  const prepare = (push: Push) => () => take(push);
  return { isReady: true, unreadBytes: 0, hintsMax: FEED_ITEMS_MAX, waitsLong: true, prepare, end };
}

/** The feeds of a replica that has one client. */
function bed(service: Service, uncountedCollections = false) {
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const seen = { runs: 0, hints: 0, digests: new Map<number, string>(), refusal: 0 };
  const onCall = (): void => {
    seen.runs += 1;
  };
  const parameters = { featureLevel: NEWEST_FEATURE_LEVEL, uncountedCollections };
  const runner = new OperationRunner({ service, hash, onCall, parameters });
  const results = new SharedResults({ service, hash, runner, parameters });
  let seq = 0;
  const feeds = new LiveFeeds({
    results,
    hash,
    barriers: { polls: undefined, drawSecret: () => 0 },
    readerOf: (key) => runner.callerOf(key),
    isServing: () => true,
    position: () => ({ seq, entry: 0 }),
    slots: () => ({ first: seq, last: seq }),
    port: { setTimer() {} },
    outbox: { push: (effect) => void (effect.type === "answer" && effect.deliver()) },
  });
  const take = ({ hints }: Push): void => {
    seen.hints += hints.length;
    for (const { id, digest } of hints) seen.digests.set(id, digest);
  };
  const feed = feeds.open(
    "alice",
    outletOf(take, (refusal) => void Object.assign(seen, { refusal })),
  ) as Feed;
  const request = (added: { id: number; operation: Uint8Array }[]): void =>
    feeds.change(
      feed,
      added.map(({ id, operation }) => ({
        type: "add",
        id,
        syncNumber: 0,
        operations: [operation],
        held: [],
      })),
    );
  const execute = (name: string, write: Write): void => {
    service.apply(encodeJson([name, write]));
    seq += 1;
    results.onExecuted();
    feeds.tick();
    for (let slices = 0; slices < 9; slices += 1) {
      feeds.endPause();
      feeds.proceed();
    }
  };
  return { feeds, results, seen, request, execute };
}

const withoutObserver = (service: Service): Service =>
  Object.assign(service, { state: { observe: undefined } });

test.each([
  { kind: "collections", service: stored.create() },
  { kind: "a plain state", service: plain.create() },
  { kind: "a state without an observer", service: withoutObserver(plain.create()) },
])("$kind: after each random command, the hints name the present results", ({ service }) => {
  const { seen, request, execute } = bed(service);
  const namesOf = (wanted: string) =>
    service.describe?.().functions.flatMap(({ name, kind }) => (kind === wanted ? name : [])) ?? [];
  const commands = namesOf("command");
  const random = new Random(1);
  const calls = namesOf("query").flatMap((name) => KEYS.map((key) => [name, key]));
  request(calls.map((call, id) => ({ id, operation: queryOf(call) })));
  for (let step = 0; step < 150; step += 1) {
    execute(commands[random.below(commands.length)] ?? "", {
      key: KEYS[random.below(6)] ?? "",
      n: random.below(6),
    });
    const digestOf = (call: Json) =>
      hash(encodeOutcome({ ok: true, result: service.query(encodeJson(call)) }));
    expect(calls.filter((call, id) => seen.digests.get(id) !== digestOf(call))).toEqual([]);
  }
});

test.each([stored, plain])(
  "$name: another entry causes no run, and a hidden member no hint",
  ({ create }) => {
    const { feeds, results, seen, request, execute } = bed(create());
    request([{ id: 0, operation: queryOf(["get", "a"]) }]);
    execute("set", { key: "a", n: 1 });
    const { runs, hints } = seen;
    execute("set", { key: "b", n: 1 });
    expect(seen.runs).toBe(runs);
    results.onInstalled();
    feeds.proceed();
    expect(seen.runs).toBe(runs + 1);
    execute("edit", { key: "a", n: 2 });
    expect(seen.hints).toBe(hints);
  },
);

test("a key's queries have limits of work and memory, and their end frees the memory", () => {
  const { feeds, seen, request } = bed(stored.create());
  const operation = queryOf(["get", "a".repeat(3_900)]);
  const room = Math.floor(
    (LIVE_LIMITS.keyBytesMax - LIVE_LIMITS.overheadBytes) / (LIVE_LIMITS.overheadBytes + operation.length),
  );
  for (let id = 0; id < room; id += 1) request([{ id, operation: queryOf(["get", `${id}`.padEnd(3_900)]) }]);
  expect(seen.refusal).toBe(0);
  expect(seen.runs).toBeLessThan(40);
  request([{ id: room, operation }]);
  expect(seen.refusal).toBe(ReadRefusal.Busy);
  expect([...feeds.audiences]).toEqual([]);
  const next = feeds.open(
    "alice",
    outletOf(
      () => undefined,
      () => expect.unreachable(),
    ),
  ) as Feed;
  feeds.change(next, [{ type: "add", id: 0, syncNumber: 0, operations: [operation], held: [] }]);
});

test("outside the realm, a query follows a cache that commands keep current", () => {
  let cached = 0;
  const set = (state: Item, { n }: Write): void => {
    state.n = n;
    cached = n;
  };
  const { create } = defineService({
    name: "cached",
    initial: (): Item => ({ n: 0 }),
    commands: { set },
    queries: { get: () => cached },
  });
  const { seen, request, execute } = bed(create(), true);
  request([{ id: 0, operation: queryOf(["get"]) }]);
  execute("set", { key: "a", n: 1 });
  expect(seen.digests.get(0)).toBe(hash(encodeOutcome({ ok: true, result: encodeJson(1) })));
});

test("a replica with many feeds announces long silences, and keeps them", () => {
  const { feeds } = bed(stored.create());
  const pushes: [tick: number, isCrowded: boolean][] = [];
  let tick = 0;
  feeds.open(
    "first",
    outletOf(({ isCrowded }) => pushes.push([tick, isCrowded])),
  );
  for (let id = 0; id < LIVE_LIMITS.manyFeeds; id += 1)
    feeds.open(
      `client ${id}`,
      outletOf(() => undefined),
    );
  const { waitTicks, longWaitTicks } = LIVE_LIMITS;
  for (tick = 1; tick <= waitTicks + longWaitTicks; tick += 1) {
    feeds.tick();
    feeds.endPause();
    feeds.proceed();
  }
  expect(pushes).toEqual([
    [waitTicks, true],
    [waitTicks + longWaitTicks, true],
  ]);
});
