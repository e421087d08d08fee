import { EpochVerifiers } from "@destiny/client/epochs/epoch-proofs";
import { EventStream } from "@destiny/client/events/event-stream";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import {
  ALL_EVENTS,
  decodeEventRequest,
  type EventQuestion,
  encodeEventPage,
  encodeEventQuestion,
} from "@destiny/core/replica/state/events/event-questions";
import { event } from "@destiny/core/service/calling/event-kinds";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { type ReadScript, ScriptedEvents } from "@destiny/testkit/client/scripted-events";
import { afterEach, beforeEach, expect, expectTypeOf, onTestFinished, test, vi } from "vitest";
import { Connection } from "./connection.ts";
import { defineService } from "./define-service.ts";
import type { EventOptions } from "./events.ts";

const scripted = defineService({
  name: "scripted",
  initial: () => ({}),
  events: { counted: event<{ numbers: number[] }>() },
  commands: {},
});

const opened: Connection[] = [];

beforeEach(() => void vi.useFakeTimers());
afterEach(async () => {
  for (const db of opened.splice(0)) await db.close();
  vi.useRealTimers();
});

/** The clock of readers skips long pauses, so time passes in short steps. */
async function pass(millis: number): Promise<void> {
  for (let passed = 0; passed < millis; passed += 100) await vi.advanceTimersByTimeAsync(100);
}

function connectTo(cluster: ScriptedEvents, reader = cluster.reader()): Connection {
  const db = new Connection({
    id: "00",
    events: { cluster: cluster.description.cluster, stream: (options) => new EventStream(reader, options) },
    execute: () => Promise.reject(new Error("no commands here")),
    close: () => reader.close(),
  });
  opened.push(db);
  return db;
}

/** Reads in the background. `end` becomes "ended" or the error. */
function follow(db: Connection, options?: EventOptions) {
  const seen = { numbers: [] as number[], cursors: [] as string[], end: undefined as unknown };
  const read = async (): Promise<string> => {
    for await (const { type, data, cursor } of db.events(scripted, options)) {
      expectTypeOf({ type, data }).toEqualTypeOf<{ type: "counted"; data: { numbers: number[] } }>();
      // Another stream must not notice that this one changes its data.
      seen.numbers.push(...data.numbers.splice(0));
      seen.cursors.push(cursor);
    }
    return "ended";
  };
  const note = (end: unknown): void => {
    seen.end = end;
  };
  read().then(note, note);
  return seen;
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);
const page = (after: number, last: number, filter = ALL_EVENTS): EventQuestion => ({
  type: "page",
  filter,
  after,
  last,
});

type Lie = (cluster: ScriptedEvents, after: number) => ReturnType<ReadScript>;
const truly = (cluster: ScriptedEvents, question: EventQuestion) =>
  cluster.certify(encodeEventQuestion(question));
const LIES: Record<string, Lie> = {
  "stays silent": () => null,
  "says that nothing has happened": () => ReadRefusal.Nothing,
  "says that the client may not read": () => ReadRefusal.Forbidden,
  "says that the cluster is too old": () => ReadRefusal.Unsupported,
  "drops events from a page": (cluster, after) => ({
    ...truly(cluster, page(after, after + 2)),
    answer: encodeEventPage(new Map()),
  }),
  "sends a later page": (cluster, after) => truly(cluster, page(after + 1, after + 2)),
  "sends an earlier page": (cluster) => truly(cluster, page(0, 3)),
  "sends the page of a filter": (cluster, after) =>
    truly(cluster, page(after, after + 2, { key: encodeUtf8("x"), isPrefix: true })),
  "sends the page of the empty key": (cluster, after) =>
    truly(cluster, page(after, after + 2, { ...ALL_EVENTS, isPrefix: false })),
  "invents an expiry": (cluster) => ({
    ...truly(cluster, { type: "expired", last: 0 }),
    question: encodeEventQuestion({ type: "expired", last: 4 }),
  }),
  "sends an expiry that is of no concern": (cluster) => truly(cluster, { type: "expired", last: 0 }),
  "sends a question that is none": (cluster) => ({
    ...truly(cluster, page(0, 1)),
    question: Uint8Array.of(9),
  }),
};

test.each(Object.entries(LIES))("a replica that %s only delays a stream", async (_name, lie) => {
  const cluster = new ScriptedEvents();
  cluster.emit(5, "key");
  let lies = 0;
  cluster.scripts[0] = (request) => {
    const { after } = decodeEventRequest(request.request);
    if (typeof after !== "number" || after > 2) return cluster.honest(request);
    lies += 1;
    return lie(cluster, after);
  };
  const seen = follow(connectTo(cluster), { after: `${cursorPrefix(cluster)}000000000000002` });
  await pass(600);
  expect(lies).toBe(1);
  expect(seen).toMatchObject({ numbers: [3, 4, 5], end: undefined });
});

function cursorPrefix({ description }: ScriptedEvents): string {
  return `${Buffer.from(description.cluster, "latin1").toString("hex").slice(0, 16)}-`;
}

test("a stream that waits is open at f + 1 replicas, and does not spin on one that replies at once", async () => {
  const cluster = new ScriptedEvents();
  cluster.scripts[0] = () => ReadRefusal.Nothing;
  const seen = follow(connectTo(cluster));
  await pass(30_000);
  expect(new Set([...cluster.waiting].map(({ replica }) => replica))).toEqual(new Set([1, 2]));
  expect(cluster.asked.length).toBeLessThan(20);
  cluster.emit(1);
  await pass(100);
  expect(seen.numbers).toEqual([1]);
});

test("a replica that answers truly, but with one event at a time, is left", async () => {
  const cluster = new ScriptedEvents();
  cluster.emit(1_000);
  cluster.scripts[0] = (request) => {
    const { after } = decodeEventRequest(request.request);
    return typeof after !== "number" ? cluster.honest(request) : truly(cluster, page(after, after + 1));
  };
  const seen = follow(connectTo(cluster));
  await pass(11_000);
  expect(seen.numbers).toEqual(range(1, 1_000));
});

test("a cursor resumes a stream, until its next event has expired", async () => {
  const cluster = new ScriptedEvents(8);
  cluster.emit(20);
  const oldest = follow(connectTo(cluster), { after: "oldest" });
  await pass(100);
  expect(oldest.numbers).toEqual(range(13, 20));
  expect(oldest.cursors.toSorted()).toEqual(oldest.cursors);
  const resumed = follow(connectTo(cluster), { after: oldest.cursors[5] });
  await pass(100);
  expect(resumed.numbers).toEqual([19, 20]);
  cluster.emit(20);
  await pass(100);
  for (const { end } of [oldest, resumed])
    expect(end).toMatchObject({ code: "CURSOR_TOO_OLD", message: expect.stringContaining("21 to 32") });
});

const GAP = { code: "CURSOR_TOO_OLD", message: expect.stringContaining('after: "oldest"') };
const NEWEST = { featureLevel: NEWEST_FEATURE_LEVEL };

test.each([
  ["a gap", NEWEST, 20, 0],
  ["a gap before a restore", NEWEST, 20, 500],
  ["a restore that its level cannot tell from a gap", { featureLevel: OLDEST_FEATURE_LEVEL }, 5, 500],
])("a reader from the beginning fails at %s", async (_name, level, count, restoredAfter) => {
  const cluster = new ScriptedEvents(8);
  Object.assign(cluster.description, level);
  cluster.emit(count, "", ["nobody"]);
  if (restoredAfter > 0) cluster.restore(restoredAfter);
  const readers = [undefined, { after: null }].map((options) => follow(connectTo(cluster), options));
  await pass(100);
  for (const seen of readers) expect(seen).toMatchObject({ numbers: [], end: GAP });
});

test.each<Lie>([
  (cluster) => ({
    ...truly(cluster, { type: "origin", last: 900 }),
    question: encodeEventQuestion({ type: "origin", last: 902 }),
  }),
  (cluster) => truly(cluster, { type: "facts", last: 902 }),
  (cluster) => truly(cluster, page(902, 905)),
])("after restores, a reader from the beginning gets all events despite the lie %#", async (lie) => {
  const cluster = new ScriptedEvents(8);
  Object.assign(cluster.description, NEWEST);
  cluster.emit(5);
  for (const last of [500, 900]) cluster.restore(last);
  let lies = 0;
  cluster.scripts[0] = (request) => {
    if (decodeEventRequest(request.request).after !== "origin") return cluster.honest(request);
    lies += 1;
    return lie(cluster, 0);
  };
  const seen = follow(connectTo(cluster));
  await pass(600);
  expect({ ...seen, lies }).toMatchObject({ numbers: range(1, 5), end: undefined, lies: 1 });
});

test("a cursor from the future waits for its events", async () => {
  const cluster = new ScriptedEvents();
  const seen = follow(connectTo(cluster), { after: `${cursorPrefix(cluster)}000000000000003` });
  await pass(100);
  cluster.emit(4);
  await pass(100);
  expect(seen.numbers).toEqual([4]);
});

test.each([
  [{ after: "17" }, "BAD_CURSOR", "is not a cursor"],
  [{ after: 17 }, "BAD_CURSOR", "of type number"],
  [{ after: "0123456789abcdef-000000000000001" }, "BAD_CURSOR", "another cluster"],
  [{ from: "x" }, "BAD_ARGUMENT", "from"],
  [{ signal: new AbortController() }, "BAD_ARGUMENT", "AbortSignal"],
  ["a cursor", "BAD_ARGUMENT", "{ after: cursor }"],
])("the options %j are refused", (options, code, text) => {
  const db = connectTo(new ScriptedEvents());
  expect(() => db.events(scripted, options as never)).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(text) }),
  );
});

test("another service, a refusal by f + 1 replicas and a closed connection are errors", async () => {
  const cluster = new ScriptedEvents();
  const db = connectTo(cluster);
  const other = db
    .events({ name: "other" })
    .next()
    .catch((error: unknown) => error);
  await pass(100);
  expect(await other).toMatchObject({
    code: "UNKNOWN_OPERATION",
    message: expect.stringContaining('"scripted"'),
  });
  cluster.scripts.push(
    () => ReadRefusal.Unsupported,
    () => ReadRefusal.Unsupported,
  );
  const refused = follow(db);
  await pass(100);
  expect(refused.end).toMatchObject({ code: "UNSUPPORTED" });
  await db.close();
  await expect(db.events(scripted).next()).rejects.toMatchObject({ code: "CLOSED", mayHaveExecuted: false });
});

test.each(["abort", "close", "return"])(
  "%s ends a stream that waits, and leaves no request and no link",
  async (how) => {
    const cluster = new ScriptedEvents();
    const db = connectTo(cluster);
    const controller = new AbortController();
    const stream = db.events(scripted, { signal: controller.signal });
    const next = stream.next();
    await pass(1_000);
    expect(cluster.waiting.size).toBe(2);
    if (how === "abort") controller.abort();
    else await (how === "close" ? db.close() : stream.return?.());
    expect(await next).toEqual({ done: true, value: undefined });
    await pass(3_000);
    expect([cluster.waiting.size, cluster.openLinks]).toEqual([0, 0]);
  },
);

test("a slow consumer holds one page and asks for nothing, and calls of next that overlap keep the order", async () => {
  const cluster = new ScriptedEvents();
  cluster.emit(3);
  const stream = connectTo(cluster).events(scripted);
  const first = Promise.all([stream.next(), stream.next()]);
  await pass(100);
  cluster.emit(500);
  await pass(5_000);
  expect((await first).map(({ value }) => value.data.numbers)).toEqual([[1], [2]]);
  expect(cluster.asked).toHaveLength(2);
});

test("connections share the pages of public events, also when the one that fetches closes", async () => {
  const cluster = new ScriptedEvents();
  const connections = range(1, 10).map(() => connectTo(cluster));
  const [first, ...others] = connections.flatMap((db) => [follow(db), follow(db)]);
  await pass(100);
  cluster.emit(3);
  await pass(100);
  // One request for facts under each key, one for the page, and one that waits.
  expect(cluster.asked).toHaveLength(10 + 2);
  await connections[0]?.close();
  cluster.emit(3);
  await pass(100);
  expect(first).toMatchObject({ numbers: range(1, 3), end: "ended" });
  for (const { numbers } of others.slice(1)) expect(numbers).toEqual(range(1, 6));
});

test("a key that loses its permission gets nothing from the pages of another key", async () => {
  const keys: string[] = [];
  let isRevoked = false;
  const mayReadEvents = (client: string): boolean => {
    keys.push(client);
    return !isRevoked || client === keys[0];
  };
  const cluster = new ScriptedEvents(1_000, { mayReadEvents });
  const allowed = follow(connectTo(cluster));
  const revoked = follow(connectTo(cluster));
  await pass(100);
  isRevoked = true;
  cluster.emit(2);
  await pass(100);
  expect(allowed.numbers).toEqual([1, 2]);
  expect(revoked).toMatchObject({ numbers: [], end: { code: "ACCESS_DENIED" } });
});

/**
 * Streams of two keys. The first stream fetches the pages that both share. `rules` admits one of the keys.
 */
async function followTwice(cluster: ScriptedEvents, admitted: 0 | 1) {
  // The scripted replicas sign with a model scheme, for which a reader has a verifier only in its first epoch.
  const { of } = EpochVerifiers.prototype;
  const verifiers = vi.spyOn(EpochVerifiers.prototype, "of").mockImplementation(function (
    this: EpochVerifiers,
  ) {
    return of.call(this, 0);
  });
  onTestFinished(() => verifiers.mockRestore());
  const keys: string[] = [];
  cluster.scripts[0] = (request) => {
    keys.push(identityOf(request.client));
    return cluster.honest(request);
  };
  const streams = [follow(connectTo(cluster))];
  await pass(100);
  streams.push(follow(connectTo(cluster)));
  await pass(100);
  const key = [...new Set(keys)][admitted];
  return {
    allowed: streams[admitted],
    denied: streams[1 - admitted],
    rules: { mayReadEvents: (client: string) => client === key },
  };
}

test.each([0, 1] as const)(
  "after an upgrade that admits only key %i, running streams no longer share pages",
  async (admitted) => {
    const cluster = new ScriptedEvents();
    const { allowed, denied, rules } = await followTwice(cluster, admitted);
    cluster.emit(1);
    await pass(100);
    cluster.upgrade(rules);
    cluster.emit(2);
    await pass(2_000);
    expect(allowed).toMatchObject({ numbers: [1, 2, 3], end: undefined });
    expect(denied).toMatchObject({ numbers: [1], end: { code: "ACCESS_DENIED" } });
  },
);

test("a stream that waits for another key's page ends with its permission, although no event follows", async () => {
  const cluster = new ScriptedEvents();
  const { allowed, denied, rules } = await followTwice(cluster, 0);
  cluster.upgrade(rules);
  await pass(2_000);
  expect(allowed).toMatchObject({ end: undefined });
  expect(denied).toMatchObject({ end: { code: "ACCESS_DENIED" } });
});

test("a replica that repeats that the events are public cannot end a stream with the refusal of another key", async () => {
  const cluster = new ScriptedEvents();
  const { allowed, rules } = await followTwice(cluster, 1);
  const facts = cluster.certify(encodeEventQuestion({ type: "facts", last: 0 }));
  const lie: ReadScript = (request) =>
    decodeEventRequest(request.request).after === null ? facts : cluster.honest(request);
  cluster.scripts[0] = lie;
  cluster.upgrade(rules);
  cluster.emit(2);
  await pass(2_000);
  expect(allowed).toMatchObject({ numbers: [1, 2], end: undefined });
});

test("a filtered stream advances over other events, so it outlives their expiry", async () => {
  const cluster = new ScriptedEvents(16);
  const reader = cluster.reader();
  connectTo(cluster, reader);
  const filter = { key: encodeUtf8("a/"), isPrefix: true };
  const next = new EventStream(reader, { after: 0, filter, present: ({ number }) => number }).next();
  for (let round = 0; round < 20; round += 1) {
    await pass(100);
    cluster.emit(4, "b/1");
  }
  cluster.emit(1, "a/1");
  await pass(100);
  expect(await next).toEqual({ done: false, value: 81 });
});

test("a busy stream needs no pause, and returns to its replica after each check at another", async () => {
  const cluster = new ScriptedEvents();
  const events = connectTo(cluster).events(null);
  for (let round = 0; round < 1_200; round += 1) {
    const taken = vi.fn();
    void events.next().then(taken);
    cluster.emit(1);
    await vi.advanceTimersByTimeAsync(20);
    expect(taken).toHaveBeenCalled();
  }
  expect(cluster.asked.filter((replica) => replica !== 0)).toEqual([1, 2]);
});
