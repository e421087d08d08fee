// Syncs: first results, `catchUp`, and the end of an outage.
import type { Client } from "@destiny/client/calls/client";
import { resultOf } from "@destiny/client/calls/operation-result";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { Random } from "@destiny/core/kernel/random";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { sizeOfAll } from "@destiny/core/wire/clients/live-messages";
import { Poll, PollAnswer } from "@destiny/core/wire/peers/poll-messages";
import { Status } from "@destiny/core/wire/peers/progress";
import { expect, test } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import { oneOf } from "../../plan/plan.ts";
import { Sites } from "../round-trips.ts";
import { HINT_LIES, HintLiar } from "./hint-lies.ts";

const SECOND = 1_000_000;
const RESULT_BYTES = 10_000;
const SERVICE = defineService({
  name: "counters",
  collections: { counts: collection<number>() },
  commands: {
    add({ counts }, names: string[]) {
      for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
      return counts.get(names[0] as string);
    },
  },
  queries: { count: ({ counts }, name: string) => `${counts.get(name) ?? 0}`.padEnd(RESULT_BYTES) },
});
const queryOf = (name: string) => encodeOperation(OperationKind.Query, encodeJson(["count", name]));

/** Four sites that are 100 ms apart. The writer is at site 3. */
async function counters() {
  const { protocol } = subjectOf({ protocol: "dqpbft", n: 4, slow: 0 });
  const sites = new Sites(protocol, 4, () => SERVICE.create());
  const { cluster } = sites;
  const writer = sites.connect(3);
  const run = (seconds: number) => cluster.timing.run(seconds * SECOND);
  /** `answered` is the highest count that a command has given. The others count what all watchers have caused. */
  const totals = { answered: 0, reads: 0, requests: 0, pushedBytes: 0 };
  const add = async (names = ["a"], client: Client = writer): Promise<number> => {
    const operation = encodeOperation(OperationKind.Command, encodeJson(["add", names]));
    const { outcomes } = await client.submit(operation, { deadlineMillis: 60_000 });
    const count = Number(decodeJson(resultOf(outcomes[0])));
    totals.answered = Math.max(totals.answered, count);
    return count;
  };
  /** Has a replica change each read of a feed, or answer it itself. */
  const onFeed = (self: number, change: (read: ClientRead) => ClientRead | undefined): void =>
    void cluster.falseReads.set(self, (read) => {
      const changed = read.topic === ReadTopic.Feed ? change({ ...read }) : read;
      if (changed !== undefined) cluster.step(self, ({ reads }) => reads.open(Object.assign(read, changed)));
    });
  for (const self of cluster.replicas)
    onFeed(self, (read) => ({
      ...read,
      push(frame) {
        totals.pushedBytes += sizeOfAll(frame.bodies);
        read.push?.(frame);
      },
    }));
  const connect = (site: number) => {
    const client = sites.connect(site);
    const { calls } = client;
    const [execute, submit] = [calls.execute.bind(calls), calls.submit.bind(calls)];
    calls.execute = (...call) => Object.assign(totals, { reads: totals.reads + 1 }) && execute(...call);
    calls.submit = (...call) => Object.assign(totals, { requests: totals.requests + 1 }) && submit(...call);
    const subscriptions = subscriptionsOf(client);
    const watch = (names = ["a"]) => {
      const seen = { least: totals.answered, states: [] as number[][], isStale: false };
      const stop = subscriptions.subscribe(names.map(queryOf), {
        next: (outcomes) => seen.states.push(outcomes.map((each) => Number(decodeJson(resultOf(each))))),
        onStale: (isStale) => Object.assign(seen, { isStale }),
        end: (error) => expect.unreachable(String(error)),
      });
      return Object.assign(seen, { stop });
    };
    return { client, watch, catchUp: () => subscriptions.catchUp() };
  };
  const slots = () => cluster.replica(0).status().executed;
  // A replica's first syncs have the runs of all members named in a slot.
  void add();
  await run(2);
  for (const site of cluster.replicas) {
    const { watch } = connect(site);
    for (let round = 0; round < 2; round += 1) {
      const { stop } = watch();
      await run(1.5);
      stop();
    }
  }
  Object.assign(totals, { reads: 0, requests: 0, pushedBytes: 0 });
  return { cluster, run, totals, add, onFeed, connect, slots };
}

test.each([1, 2, 3, 4, 5, 6])(
  "seed %i: a first result contains every write answered before, although one replica lags and one lies",
  async (seed) => {
    const { cluster, run, totals, add, onFeed, connect } = await counters();
    const random = new Random(seed);
    // Watchers at site 1 have their feeds at the replicas 1 and 2. The liar repeats what the slow replica has said.
    const [slow, liar] = seed % 2 === 0 ? [1, 2] : [2, 1];
    const lag = (0.2 + 0.1 * seed) * SECOND;
    cluster.world.network.meddle(({ from, to, content }) => {
      const isPrompt = from >= 4 || [Status, Poll, PollAnswer].some((kind) => content instanceof kind);
      return to === slow && !isPrompt ? { delays: [lag], overtakes: true } : null;
    });
    const hints = new HintLiar(random, () => cluster.feedKeysOf(liar));
    onFeed(liar, (read) =>
      hints.falsify(read, (real, knowledge) => {
        const lie = oneOf([HINT_LIES.replayed, HINT_LIES["another's result"], () => real], random);
        const told = seed <= 2 ? real : lie(real, knowledge);
        return HINT_LIES["synced at once"](told, knowledge);
      }),
    );
    const connections = [connect(1), connect(1), connect(0)];
    const watchers = [];
    for (let step = 0; step < 60; step += 1) {
      if (random.chance(0.5)) void add(["a", "b"]);
      else watchers.push(oneOf(connections, random).watch(random.chance(0.5) ? ["a"] : ["a", "b"]));
      await run(random.below(200) / 1_000);
    }
    await run(15);

    for (const { least, states } of watchers) {
      const counts = states.map(([a = 0]) => a);
      expect(counts[0]).toBeGreaterThanOrEqual(least);
      expect(counts).toEqual([...new Set(counts)].sort((a, b) => a - b));
      expect(counts.at(-1)).toBe(totals.answered);
      // The first command has counted only "a".
      for (const [a = 0, b = a - 1] of states) expect(b).toBe(a - 1);
    }
  },
);

test("first results take no slot and no read while all replicas answer, and each travels once", async () => {
  const { run, totals, connect, slots } = await counters();
  const before = slots();
  const connections = Array.from({ length: 40 }, (_, each) => connect(each % 4));
  const watchers = connections.flatMap(({ watch }) => [watch(["a"]), watch(["b"])]);
  await run(0.7);
  const later = connections.map(({ watch }) => watch(["a"]));
  await run(0.4);

  expect([...watchers, ...later].map(({ states }) => states.length)).toEqual(Array(120).fill(1));
  expect([slots(), totals.reads, totals.requests]).toEqual([before, 0, 0]);
  expect(totals.pushedBytes / RESULT_BYTES).toBeCloseTo(watchers.length, 0);
});

test("with a member down, the first results of many watchers share a few barriers", async () => {
  const { cluster, run, totals, connect } = await counters();
  cluster.crash(3);
  await run(10);
  const watchers = Array.from({ length: 60 }, (_, each) => connect(each % 3).watch());
  await run(4);
  expect([watchers.map(({ states }) => states), totals.reads]).toEqual([Array(60).fill([[1]]), 0]);
  expect(totals.requests).toBeGreaterThan(0);
  expect(totals.requests).toBeLessThanOrEqual(12);
});

test("a client that orders no barrier when it is asked holds up nobody for long", async () => {
  const { cluster, run, totals, connect } = await counters();
  cluster.crash(3);
  await run(10);
  const idle = connect(0);
  idle.client.submit = () => new Promise(() => undefined);
  idle.watch();
  await run(0.5);
  const { states } = connect(0).watch();
  await run(2.5);
  expect([states, totals.reads]).toEqual([[[1]], 0]);
});

test.each([[[]], [[0]]])(
  "after each of 30 commands, catchUp shows its effect, with %j down",
  async (down) => {
    const { cluster, run, totals, add, connect } = await counters();
    for (const self of down) cluster.crash(self);
    await run(10);
    // Replica 2 has a feed of this client, and executes late.
    cluster.world.network.meddle(({ from, to }) =>
      to === 2 && from < 4 ? { delays: [30_000], overtakes: false } : null,
    );
    const { client, watch, catchUp } = connect(1);
    const watchers = [watch(["a"]), watch(["a", "b"])];
    const isShown = (count: number): boolean => watchers.every(({ states }) => states.at(-1)?.[0] === count);
    const shown: { atReply: boolean; atEnd: boolean }[] = [];
    const work = async (): Promise<void> => {
      while (shown.length < 30) {
        const count = await add(["a"], client);
        const atReply = isShown(count);
        await catchUp();
        shown.push({ atReply, atEnd: isShown(count) });
      }
    };
    void work();
    await run(60);
    expect([shown.filter(({ atEnd }) => atEnd).length, totals.reads]).toEqual([30, 0]);
    if (down.length === 0) expect(shown.some(({ atReply }) => !atReply)).toBe(true);
  },
);

test("a list sends only its changed pages, and a longer list only its new one", async () => {
  const { run, totals, add, connect } = await counters();
  const { watch } = connect(1);
  const pagesSent = async (): Promise<number> => {
    await run(2);
    const pages = Math.round(totals.pushedBytes / RESULT_BYTES);
    totals.pushedBytes = 0;
    return pages;
  };
  const short = watch(["a", "b", "c"]);
  expect(await pagesSent()).toBe(3);
  void add(["b"]);
  expect(await pagesSent()).toBe(1);
  const long = watch(["a", "b", "c", "d"]);
  short.stop();
  expect([await pagesSent(), long.states, totals.reads]).toEqual([1, [[1, 1, 0, 0]], 0]);
});

test("without feeds, a list is read in one state, at once and then at intervals", async () => {
  const { cluster, run, add, onFeed, connect } = await counters();
  for (const self of cluster.replicas) onFeed(self, (read) => void read.reply(ReadRefusal.Unsupported));
  const { states } = connect(1).watch(["a", "b"]);
  await run(1.5);
  expect(states).toEqual([[1, 0]]);
  for (let count = 0; count < 60; count += 1) {
    void add(["a", "b"]);
    await run(0.2);
  }
  expect(states.length).toBeGreaterThan(2);
  for (const [a = 0, b] of states) expect(b).toBe(a - 1);
});

test("after a restart of all replicas, 300 watchers are current again without reads or a view change", async () => {
  const { cluster, run, totals, add, connect } = await counters();
  const watchers = Array.from({ length: 300 }, (_, each) => connect(each % 4).watch());
  await run(6);
  for (const self of cluster.replicas) cluster.crash(self);
  await run(40);
  expect(watchers.filter(({ isStale }) => isStale)).toHaveLength(300);
  Object.assign(totals, { requests: 0, pushedBytes: 0 });
  for (const self of cluster.replicas) {
    cluster.restart(self);
    await run(0.5);
  }
  await run(12);

  expect(watchers.filter(({ isStale }) => isStale)).toEqual([]);
  expect([totals.reads, totals.pushedBytes]).toEqual([0, 0]);
  expect(totals.requests).toBeLessThan(30);
  const views = cluster.replicas.flatMap((self) =>
    cluster
      .replica(self)
      .status()
      .instances.map(({ view }) => view),
  );
  expect(new Set(views)).toEqual(new Set([0]));
  void add();
  await run(3);
  expect(new Set(watchers.map(({ states }) => states.join()))).toEqual(new Set(["1,2"]));
});

test.each(["Busy", "Forbidden", "Unavailable"] as const)(
  "a query that all replicas refuse as %s for a minute is pushed again afterwards",
  async (reason) => {
    const { cluster, run, totals, add, onFeed, connect } = await counters();
    let isRefused = true;
    for (const self of cluster.replicas)
      onFeed(self, (read) => (isRefused ? void read.reply(ReadRefusal[reason]) : read));
    const watcher = connect(0).watch();
    await run(60);
    expect(watcher.isStale).toBe(true);

    isRefused = false;
    await run(70);
    const { reads } = totals;
    void add();
    await run(1.5);
    expect([watcher.states.at(-1), watcher.isStale, totals.reads]).toEqual([[2], false, reads]);
  },
);
