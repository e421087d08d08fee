// A client's feed at a real replica's port, and what a gateway between them can do without the feed's key.
import { randomBytes } from "node:crypto";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { FeedPort } from "@destiny/core/replica/reads/live/feed-port";
import { LiveFeeds } from "@destiny/core/replica/reads/live/live-feeds";
import { SharedResults } from "@destiny/core/replica/reads/live/shared-results";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { type PushFrame, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { vouchStatement } from "@destiny/core/wire/statement";
import { keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { expect, test } from "vitest";
import type { ClusterDescription } from "../cluster-description.ts";
import type { Poll } from "../reads/read-links.ts";
import { FeedKeys } from "./feed-keys.ts";
import { HintFeed, type WatchedQuery } from "./hint-feed.ts";
import { NO_PIECE } from "./piece.ts";
import type { ReceivedHint } from "./query-hints.ts";

const newKey = () => openEd25519().keyFromSeed(randomBytes(32));
const HOSTS = [newKey(), newKey()];
const CLIENT = newKey();
const PREAMBLE = { cluster: "c".repeat(32), configuration: 1 };
const hostKeys = HOSTS.map(({ publicKey }) => toHex(publicKey));
const CLUSTER = { ...PREAMBLE, hostKeys } as unknown as ClusterDescription;
const board = defineService({
  name: "board",
  collections: { items: collection<string>() },
  commands: { set: ({ items }, [key, value]: [string, string]) => void items.set(key, value) },
  queries: { get: ({ items }, key: string) => items.get(key) ?? key },
});

/** A replica whose polls end at once. The other options say who has signed its offer. */
function replica({ host = 0, preamble = PREAMBLE, mayVouch = true, isExpected = true } = {}) {
  const service = board.create();
  const runner = new OperationRunner({ service, hash: digestOf });
  const results = new SharedResults({ service, hash: digestOf, runner });
  let seq = 1;
  const feeds = new LiveFeeds({
    results,
    hash: digestOf,
    port: { setTimer() {} },
    outbox: { push: (effect) => void (effect.type === "answer" && effect.deliver()) },
    barriers: { polls: { startForFeeds: (done) => done(), awaitedRuns: () => [] }, drawSecret: () => 0 },
    readerOf: (key) => runner.callerOf(key),
    isServing: () => true,
    position: () => ({ seq, entry: 0 }),
    slots: () => ({ first: seq, last: seq }),
  });
  const port = new FeedPort(feeds, {
    hash: digestOf,
    keyAgreement: keyAgreementOf(randomBytes(32)),
    mayVouch,
    actsAs: () => isExpected,
    jobs: {
      certify(claim, done) {
        const certificate = HOSTS[host]?.sign(vouchStatement(preamble, (claim as { digest: string }).digest));
        done({ type: "certified", certificate } as never);
      },
    },
  });
  const pass = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick += 1) {
      feeds.tick();
      feeds.endPause();
      feeds.proceed();
    }
  };
  const set = (key: string, value: string): void => {
    service.apply(encodeJson(["set", [key, value]]));
    seq += 1;
    results.onExecuted();
    pass(2);
  };
  /** Opens a feed. Its pushes and its refusal wait in the lists. */
  const open = (request: Uint8Array, client = toDigest(CLIENT.publicKey)) => {
    const opened = { pushes: [] as PushFrame[], refusals: [] as unknown[] };
    const reply: ClientRead["reply"] = (refusal) => void opened.refusals.push(refusal);
    port.open({ client, topic: 0, request, reply, push: (frame) => void opened.pushes.push(frame) });
    return opened;
  };
  const tell = (serial: number, message: Uint8Array, client = toDigest(CLIENT.publicKey)): void =>
    port.receive(client, serial, message);
  return { pass, set, open, tell };
}

/** A client's feed that carries outcomes. Nothing passes between it and the replica unless the test says so. */
function scene(server = replica(), keys = new FeedKeys(CLIENT)) {
  const queries = new Map<number, WatchedQuery>();
  const seen = { hints: [] as ReceivedHint[], failures: 0 };
  const messages: [serial: number, message: Uint8Array][] = [];
  const turns: (() => void)[] = [];
  const polls: Poll[] = [];
  const feed = new HintFeed({
    replica: 0,
    timing: { atEndOfTurn: (callback) => void turns.push(callback) },
    links: { start: (poll) => (polls.push(poll) > 0 ? () => undefined : expect.unreachable()) },
    handshake: keys.begin(CLUSTER, 0),
    queries,
    onOpen: () => feed.carry(),
    onHint: (_, hint) => void seen.hints.push(hint),
    orderBarrier: () => undefined,
    onFailure: () => void Object.assign(seen, { failures: seen.failures + 1 }),
  });
  const { request, onPush } = polls[0] as Poll;
  const { pushes, refusals } = server.open(request);
  const endTurn = (): void => {
    for (const callback of turns.splice(0)) callback();
  };
  const deliver = (frame: PushFrame | undefined): void => {
    onPush?.(frame ?? expect.unreachable(), (...message) => void messages.push(message));
    endTurn();
  };
  /** Passes everything on, as a correct gateway does. */
  const relay = (): void => {
    endTurn();
    while (pushes.length + messages.length > 0) {
      for (const message of messages.splice(0)) server.tell(...message);
      server.pass(1);
      for (const push of pushes.splice(0)) deliver(push);
    }
  };
  const watch = (id: number, names: string[], more: Partial<WatchedQuery> = {}): void => {
    const operations = names.map((name) => encodeOperation(OperationKind.Query, encodeJson(["get", name])));
    queries.set(id, { operations, syncNumber: 0, pieces: names.map(() => NO_PIECE), ...more });
    feed.onChanged(id);
    endTurn();
  };
  watch(1, ["a"]);
  return { ...server, feed, seen, request, pushes, refusals, messages, deliver, relay, watch };
}

test.each([
  { of: "this member", isVerified: true },
  { of: "another member", host: 1 },
  { of: "another epoch", preamble: { ...PREAMBLE, configuration: 0 } },
  { of: "another cluster", preamble: { ...PREAMBLE, cluster: "d".repeat(32) } },
  { of: "a service whose results need a slot", mayVouch: false },
])("hints count only after an offer of this member: $of", ({ isVerified = false, ...options }) => {
  const { seen, relay } = scene(replica(options));
  relay();
  expect(seen.hints.map((hint) => hint.isVerified)).toEqual([isVerified]);
});

test("a key gets no feed as another caller than it expects to be", () => {
  const { pushes, refusals } = scene(replica({ isExpected: false }));
  expect([pushes, refusals]).toEqual([[], [ReadRefusal.Unavailable]]);
});

test.each<[string, (first: PushFrame, second: PushFrame, third: PushFrame) => PushFrame]>([
  ["repeated", (first) => first],
  ["after a dropped one", (_, __, third) => third],
  ["changed", (_, second) => ({ ...second, head: second.head.with(20, (second.head[20] ?? 0) ^ 1) })],
  ["cut short", (_, second) => ({ ...second, head: new Uint8Array(0) })],
  ["without its outcome", (_, second) => ({ ...second, bodies: [] })],
])("a push that is %s ends the feed", (_, forge) => {
  const { seen, pushes, set, relay, deliver } = scene();
  relay();
  for (const value of "123") set("a", value);
  deliver(pushes[0]);
  deliver(forge(...(pushes as [PushFrame, PushFrame, PushFrame])));
  expect([seen.hints.length, seen.failures]).toEqual([2, 1]);
});

test("a repeated request opens a feed with another key, so a gateway cannot mix an old hint with a new sync", () => {
  const { request, pushes, messages, open, tell, deliver } = scene();
  const twin = open(request);
  deliver(pushes.shift());
  for (const [serial, message] of messages) tell(serial + 1, message);
  expect([twin.pushes.length, twin.refusals]).toEqual([1, [ReadRefusal.Malformed]]);
});

test("a repeated offer gives a later feed another key, so a gateway cannot repeat the pushes that followed it", () => {
  const keys = new FeedKeys(CLIENT);
  const server = replica();
  const earlier = scene(server, keys);
  earlier.deliver(earlier.pushes[0]);
  for (const message of earlier.messages) server.tell(...message);
  const later = scene(server, keys);
  for (const push of earlier.pushes) later.deliver(push);
  expect([earlier.pushes.length, later.seen.hints, later.seen.failures]).toEqual([2, [], 1]);
});

test("a feed that a gateway opens with the client's request under its own key has another key", () => {
  const { seen, request, messages, open, tell, deliver } = scene();
  const gateway = toDigest(newKey().publicKey);
  const own = open(request, gateway);
  deliver(own.pushes[0]);
  for (const [serial, message] of messages) tell(serial, message, gateway);
  expect([seen.hints, own.refusals]).toEqual([[], [ReadRefusal.Malformed]]);
});

test.each<[string, (first: Uint8Array, second: Uint8Array) => Uint8Array[]]>([
  ["repeats", (first) => [first, first]],
  ["skips", (_, second) => [second]],
  ["changes", (first) => [first.with(12, 9)]],
])("a replica ends the feed if a gateway %s a client's message", (_, forge) => {
  const { messages, refusals, tell, relay, watch } = scene();
  relay();
  for (const id of [2, 3]) watch(id, ["b"]);
  const [[serial, first], [, second]] = messages as [(typeof messages)[0], (typeof messages)[0]];
  for (const message of forge(first, second)) tell(serial, message);
  expect(refusals).toEqual([ReadRefusal.Malformed]);
});

test.each([false, true])(
  "signs of life count only if the client's messages arrive: dropped %s",
  (isDropped) => {
    const { feed, seen, messages, pass, relay, watch } = scene();
    relay();
    watch(2, ["b"]);
    for (let second = 0; second < 15; second += 1) {
      if (isDropped) messages.length = 0;
      pass(20);
      relay();
      feed.tick();
    }
    expect(seen.failures > 0).toBe(isDropped);
  },
);

test("a feed fails after nine silent seconds", () => {
  const { feed, seen, relay } = scene();
  relay();
  for (let second = 0; second < 8; second += 1) feed.tick();
  expect(seen.failures).toBe(0);
  feed.tick();
  expect(seen.failures).toBe(1);
});

test.each([
  // The first hint is not acknowledged yet. It and the first change follow their predecessors at once.
  { bytes: 1, ticks: 8, window: 33 },
  { bytes: 1, ticks: 2, window: 3 },
  { bytes: 131_072, ticks: 8, window: 2 },
])("$window pushes of $bytes bytes, $ticks ticks apart, fill the window until an acknowledgement", (row) => {
  const { bytes, ticks, window } = row;
  const { seen, pushes, set, pass, relay } = scene();
  relay();
  for (let count = 1; count <= 60; count += 1) {
    set("a", `${count}`.padEnd(bytes));
    pass(ticks);
  }
  expect(pushes).toHaveLength(window);
  relay();
  expect(seen.hints.at(-1)?.seq).toBe(61);
});

test("only the outcomes that the client lacks travel: none for a sync, and the changed or new pages of a list", () => {
  const { seen, set, relay, watch } = scene();
  relay();
  const sent = (): number[] => {
    relay();
    return seen.hints.splice(0).map(({ newBytes }) => newBytes);
  };
  const one = seen.hints[0]?.newBytes ?? 0;
  const first = seen.hints.splice(0)[0]?.pieces?.[0] ?? expect.unreachable();
  watch(1, ["a"], { syncNumber: 1 });
  expect(sent()).toEqual([0]);
  watch(2, ["a", "b", "c"], { pieces: [first, NO_PIECE, NO_PIECE] });
  expect(sent()).toEqual([2 * one]);
  set("c", "x");
  expect(sent()).toEqual([one]);
});

test("a key of small order gives no agreement", () => {
  expect(
    keyAgreementOf(randomBytes(32)).macWith(new Uint8Array(32), "c".repeat(32), "f".repeat(32)),
  ).toBeNull();
});
