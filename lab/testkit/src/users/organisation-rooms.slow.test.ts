// The limits that each replica keeps by itself.

import { FaultModel } from "@destiny/core/kernel/fault-model";
import { LOST_MICROS } from "@destiny/core/kernel/flow";
import { ROOT } from "@destiny/core/kernel/ids";
import { UNMEASURED_LINKS } from "@destiny/core/kernel/peer-links";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { Assignments } from "@destiny/core/ordering/dqbft/assignments";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { defaultParameters } from "@destiny/core/parameters";
import { START } from "@destiny/core/replica/base/order-position";
import { type ClientRead, type ReadSource, ReadTopic } from "@destiny/core/replica/base/read-source";
import { CallerPart } from "@destiny/core/replica/execution/invocation/caller-reads";
import { AdmissionControl } from "@destiny/core/replica/intake/admission-control/admission-control";
import { RequestQueue } from "@destiny/core/replica/intake/request-queue";
import { WaitingReads } from "@destiny/core/replica/reads/certified/waiting-reads";
import { Dependencies } from "@destiny/core/replica/reads/live/dependencies";
import { LiveFeeds } from "@destiny/core/replica/reads/live/live-feeds";
import { SharedResults } from "@destiny/core/replica/reads/live/shared-results";
import { encodeRunBarrier } from "@destiny/core/replica/reads/unanimous/run-barrier";
import { UnanimousReads } from "@destiny/core/replica/reads/unanimous/unanimous-reads";
import { Replica } from "@destiny/core/replica/replica";
import { LateProofs } from "@destiny/core/replica/replies/late-proofs";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { SESSION_BYTES, USER_PREFIX } from "@destiny/core/wire/clients/client-id";
import { encodeBundle } from "@destiny/core/wire/clients/unanimous-reads";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { Status } from "@destiny/core/wire/peers/progress";
import { digestOf as hash } from "@destiny/crypto/hash/sha256";
import { ReassignmentRouting } from "@destiny/protocols/shared/reassignment-routing";
import { expect, test, vi } from "vitest";
import { openFeed } from "../shared-results/open-feed.ts";
import { keyOf, request } from "../time/stage.ts";

/** A certified key is named `organisation/user/device`. */
function callerOf(key: string): string {
  const [organisation = "", user] = key.split("/");
  return user === undefined ? key : userIdOf(organisation, user, hash);
}

const staff = (length: number, name = "acme") => Array.from({ length }, (_, at) => keyOf(`${name}/${at}/`));
const devices = (length: number) => staff(length, "acme/ann");
const OTHERS = ["rival/0/", "listed"].map(keyOf);
const faults = FaultModel.hybrid(3);
const port = { setTimer() {}, broadcast() {}, send() {} };
const NO_BYTES = new Uint8Array(0);
const sized = (key: string, bytes: number) => request(key, 1, [new Uint8Array(bytes - 110)]);
const moveOf = (client: string) =>
  new AssignRequest({ client, coordinator: 1, nonce: 1, signature: NO_BYTES });

/** Takes one unit of a resource for a key, and returns whether the key has got it. */
type Take = (key: string) => boolean;

/** Whether a read is not refused at once. */
function isTaken(open: (read: ClientRead) => void, client: string, request: Uint8Array, topic = 1): boolean {
  let isRefused = false;
  const reply: ClientRead["reply"] = (outcome) => {
    isRefused = typeof outcome === "number";
  };
  open({ client, topic, request, reply });
  return !isRefused;
}

function intake(): Take {
  const queue = new RequestQueue({ pipeline: 1, bytesMax: 40_000, batchBytes: 1, callerOf });
  return (key) => queue.add(sized(key, 1_000), true) === "taken";
}

function assignments(): Take {
  const pending = new Assignments({ callerOf });
  return (key) => pending.offer(moveOf(key));
}

function admissionControlOf(tell: (client: string, wait?: number) => void): AdmissionControl {
  const requests = {
    release: () => true,
    isPending: () => true,
    isThrottled: () => false,
    coordinates: () => true,
    awaitsAssignmentOf: () => false,
  };
  return new AdmissionControl({ ...requests, now: () => 0, tell, callerOf });
}

function sessionsThatAsk(): Take {
  let hasTurn = false;
  const admissionControl = admissionControlOf((_, wait) => {
    hasTurn = wait !== LOST_MICROS;
  });
  return (key) => {
    admissionControl.ask(key, 100_000);
    return hasTurn;
  };
}

function lateProofs(): Take {
  const certify = vi.fn();
  const proofs = new LateProofs(
    { self: 0, faults, port, hash, jobs: { certify }, callerOf } as never,
    {} as never,
  );
  return (key) => {
    const seq = certify.mock.calls.length;
    proofs.ask(
      key,
      { timestamp: 1, request: key, seq, entry: 0, index: 0, count: 1, path: [], results: [] },
      true,
    );
    return certify.mock.calls.length > seq;
  };
}

function waitingReads(hasNews: boolean) {
  const resolved = new Set<string>();
  const resolve = (asked: Uint8Array) => (resolved.add(asked.toString()) && hasNews ? asked : null);
  const reads = new WaitingReads({ certify: () => 4 } as never, hash, undefined, {
    callerOf,
    allows: () => true,
    denialOf: () => expect.unreachable(),
  });
  const wait: Take = (key) =>
    isTaken((read) => reads.add(read, { resolve } as ReadSource), key, Buffer.from(key));
  return { reads, resolved, wait, resolve: (key: string) => wait(key) && resolved.has(key) };
}

function bundles(units: number, bytes: number): Take {
  const run = {
    findings: { state: { ...START, revisions: [] }, digests: [] },
    results: [new Uint8Array(bytes)],
  };
  const runner = { position: START, units: units - 50, onExecuted() {}, run: () => run };
  const parts = { self: 0, runId: 7, faults, port, hash, callerOf, jobs: { certify() {} } };
  const reads = new UnanimousReads(
    { ...parts, serves: () => true, hasLongDeficit: () => false } as never,
    runner as never,
  );
  reads.polls.awaitedRuns();
  reads.onExecuted({ value: encodeBatch([request("a", 1, [encodeRunBarrier([7])])], hash) } as never);
  for (const peer of [1, 2]) reads.collector?.onStatus(peer);
  const queries = [encodeOperation(OperationKind.Query, NO_BYTES)];
  const bundle = encodeBundle({ epoch: 0, nonce: new Uint8Array(16), needsPosition: false, queries });
  return (key) => isTaken((read) => reads.openAll([read]), key, bundle);
}

/** Each key subscribes to `count` queries, each of which takes 500 units of work. */
function liveQueries(count: number, bytes: number) {
  const ran = [] as string[];
  const work = { units: 0 };
  const runBorrowed = (_: Uint8Array, key: string): null => {
    work.units = 470;
    ran.push(key);
    return null;
  };
  const readerOf = (key: string) => ({ caller: callerOf(key), name: undefined, user: undefined });
  const runner = { work, runBorrowed, callerOf: readerOf, callerReads: CallerPart.Id, hasReadReplica: false };
  const results = new SharedResults({ service: { state: {} as never }, runner, hash });
  const state = {
    isServing: () => true,
    position: () => ({ seq: 0, entry: 0 }),
    slots: () => ({ first: 0, last: 0 }),
  };
  const feeds = new LiveFeeds({
    ...state,
    results,
    readerOf,
    port,
    hash,
    callerOf,
    barriers: {},
    outbox: [],
  } as never);
  let subscribers = 0;
  const subscribe: Take = (key) => {
    subscribers += 1;
    const operation = Uint8Array.from({ length: bytes }, (_, at) => subscribers >> (8 * at));
    return openFeed(feeds, key, Array(count).fill(operation)).refusals.length === 0;
  };
  return { feeds, ran, subscribe, run: (key: string) => subscribe(key) && ran.includes(key) };
}

function recordedReads(): Take {
  const outdated = new Set<object>();
  const name = "n".repeat(2 ** 20 - 256);
  const dependencies = new Dependencies(true, (reader) => void outdated.add(reader));
  return (key) => {
    const reader = { caller: callerOf(key) };
    dependencies.record(reader, () => dependencies.read(name));
    dependencies.onExecuted();
    return !outdated.has(reader);
  };
}

test.each<[string, number, number, () => Take]>([
  ["waiting requests", 10, 20, intake],
  ["pending assignments", 256, 1_024, assignments],
  ["sessions that ask for credits", 1_024, 8_192, sessionsThatAsk],
  ["repeated proofs", 128, 256, lateProofs],
  ["waiting reads", 1_024, 8_192, () => waitingReads(false).wait],
  ["certified pages in a tick", 8, 16, () => waitingReads(true).resolve],
  ["bundles", 256, 2_048, () => bundles(0, 1)],
  ["MiB of bundles' results", 24, 32, () => bundles(0, 2 ** 20)],
  ["costly bundles in a tick", 5, 10, () => bundles(10_000, 1)],
  ["runs of live queries in a tick", 8, 16, () => liveQueries(1, 2).run],
  ["MiB of recorded reads", 16, 128, recordedReads],
])(
  "%s: a user gets %i and its organisation %i, and others are still served",
  (_, user, organisation, open) => {
    const take = open();
    const taken = [devices(user + 5), staff(organisation), OTHERS].map((keys) => keys.filter(take).length);
    expect(taken).toEqual([user, organisation - user, 2]);
  },
);

test("a user's devices share the memory for live queries, beside 2,000 colleagues with three queries each", () => {
  const { subscribe } = liveQueries(3, 4_000);
  expect([staff(2_000), devices(1_300), OTHERS].map((keys) => keys.filter(subscribe).length)).toEqual([
    2_000, 1_194, 2,
  ]);
});

test("an organisation's outdated live queries have one turn", () => {
  const { feeds, ran, subscribe } = liveQueries(1, 2);
  for (const key of [...staff(99), ...staff(99, "second"), ...OTHERS]) subscribe(key);
  ran.length = 0;
  feeds.tick();
  for (let slices = 0; slices < 2; slices += 1) {
    feeds.endPause();
    feeds.proceed();
  }
  expect(ran.slice(2, 4)).toEqual(OTHERS);
});

test("thousands of idle streams of an organisation delay no read of others", () => {
  const { wait, resolve } = waitingReads(false);
  expect([staff(2_000).every(wait), OTHERS.every(resolve)]).toEqual([true, true]);
});

test("two organisations that use up the budget for pages do not starve a third", () => {
  const { reads, wait, resolved } = waitingReads(true);
  for (const key of [...staff(99), ...staff(99, "second"), ...OTHERS]) wait(key);
  reads.tick();
  reads.tick();
  expect(OTHERS.filter((key) => resolved.has(key))).toEqual(OTHERS);
});

test("an organisation has one turn in a batch, in which its users take turns", () => {
  const queue = new RequestQueue({ pipeline: 1, bytesMax: 1e6, batchBytes: 4_000, callerOf });
  for (const key of [...devices(9), ...staff(9), ...OTHERS]) queue.add(sized(key, 1_000), true);
  expect(queue.take(() => true).map(({ client }) => client)).toEqual([...devices(1), ...OTHERS, ...staff(1)]);
});

test("an organisation has 4 MiB in proposals, and its small requests do not count as light", () => {
  const queue = new RequestQueue({ pipeline: 1, bytesMax: 1e8, batchBytes: 1, callerOf });
  for (const key of staff(10)) queue.add(sized(key, 2 ** 19), true);
  expect(staff(10).flatMap(() => queue.take(() => true))).toHaveLength(8);
  for (const key of [...devices(1), ...OTHERS]) queue.add(sized(key, 200), true);
  expect(queue.takeLight(() => true).map(({ client }) => client)).toEqual(OTHERS);
});

test("a key that ends while it has a request and an assignment frees its organisation's room", () => {
  const callers = { callerOf: vi.fn(callerOf) };
  const queue = new RequestQueue({ pipeline: 1, bytesMax: 4_000, batchBytes: 1, ...callers });
  const pending = new Assignments(callers);
  for (const key of devices(300)) {
    callers.callerOf.mockImplementation(callerOf);
    expect([queue.add(sized(key, 1_000), true), pending.offer(moveOf(key))]).toEqual(["taken", true]);
    callers.callerOf.mockImplementation((each) => each);
    queue.settle(key, 1);
    pending.settle(moveOf(key));
  }
});

test("an organisation has one turn in admission control's fair queue, however many of its users wait", () => {
  const granted: string[] = [];
  const admissionControl = admissionControlOf((client, wait) => void (wait === 0 && granted.push(client)));
  for (const key of [...staff(50), ...OTHERS]) admissionControl.ask(key, 1_000_000);
  for (const key of granted) {
    admissionControl.withdraw(key);
    admissionControl.renew();
  }
  // The organisation has had two credits before the others ask, and then has one turn like each of them.
  expect(granted.slice(0, 3 + OTHERS.length)).toEqual(expect.arrayContaining(OTHERS));
});

test("an organisation's reassignments leave room for others in the protocols without an ordering instance", () => {
  const routing = new ReassignmentRouting({ wants: () => true, callerOf });
  for (const key of [...staff(1_100), ...OTHERS]) routing.reassign(moveOf(key));
  for (const key of staff(1_024)) routing.settle(moveOf(key));
  expect(routing.take().map(({ client }) => client)).toEqual(OTHERS);
});

test("a replica counts requests, turns, reads and live queries for the users in its table", () => {
  const routing = { coordinatorOf: () => 0, away: [] };
  const orderer = { routing, executed: 0, propose() {}, pursue() {}, status: () => [] };
  const create = vi.fn((_: OrdererContext) => orderer);
  const replica = new Replica({
    self: 0,
    faults,
    hash,
    service: new KeyValue(),
    outbox: { push() {} },
    links: UNMEASURED_LINKS,
    replies: "proven",
    ordering: { name: "idle", messages: {}, create } as never,
    parameters: defaultParameters(3, { intakeBytesMax: 2 ** 22 }),
    clientPolicy: {
      type: "list",
      clients: new Set(),
      issuers: { keys: new Map(), cluster: "", verify: () => true },
    },
    readSources: [
      { topic: ReadTopic.Description, allows: () => true, resolve: () => null, answer: () => "later" },
    ],
  });
  const keys = devices(1_030);
  const user = { organisation: "acme", user: "ann", roles: [] };
  const validity = { approval: 0, issuedAt: 0, expiresAt: 1, lastExpiry: 1, due: 1, ending: null };
  for (const key of keys)
    replica.userState.users?.register({ key, caller: callerOf(key), user, ...validity });
  const taken = (topic: number, asked: Uint8Array): number =>
    keys.filter((key) => isTaken((read) => replica.reads.open(read), key, asked, topic)).length;

  expect(new Set(keys.map((key) => create.mock.lastCall?.[0].superior.callerOf?.(key))).size).toBe(1);
  replica.submitAll(keys.map((key) => sized(key + USER_PREFIX.padEnd(SESSION_BYTES), 2_000)));
  const { taken: placed, waiting } = replica.admissionControl.report();
  expect(((placed + waiting) * 2_000) / 2 ** 22).toBeCloseTo(1 / 4, 1);
  for (const key of keys) replica.admissionControl.ask(key, 1);
  expect([[...replica.admissionControl.asks()].length, taken(ReadTopic.Description, NO_BYTES)]).toEqual([
    1_024, 1_024,
  ]);
  // A replica opens feeds only while a quorum confirms it.
  for (const peer of [1, 2])
    replica.receive(peer, ROOT, new Status({ executed: 0, stable: 0, decided: [], views: [] }));
  const queries = Array(4).fill(new Uint8Array(4_096 - 512));
  const opened = keys.filter((key) => openFeed(replica.reads.live, key, queries).refusals.length === 0);
  expect(opened).toHaveLength(992);
});
