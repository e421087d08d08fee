import { resultOf } from "@destiny/client/calls/operation-result";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { CallerPart } from "@destiny/core/replica/execution/invocation/caller-reads";
import { subjectOf as subjectOfQuery } from "@destiny/core/replica/reads/live/shared-results";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import { Sites } from "../round-trips.ts";

const SECOND = 1_000_000;
const DAY_MILLIS = 86_400_000;

const SERVICE = defineService({
  name: "auction",
  collections: { ends: collection<number>() },
  commands: {
    open({ ends }, millis: number, { now }) {
      ends.set("lot", now + millis);
    },
  },
  queries: {
    now: (_state, _argument, { now }) => now,
    isOpen: ({ ends }, _argument, { now }) => now < (ends.get("lot") ?? 0),
    end: ({ ends }) => ends.get("lot") ?? 0,
    draw: (_state, _argument, context) => Reflect.get(context, "random")(),
  },
});

const queryOf = (name: string, argument: number | null = null) =>
  encodeOperation(OperationKind.Query, encodeJson([name, argument]));

async function auction(protocol = "dqpbft", n = 4, options: ConstructorParameters<typeof Sites>[3] = {}) {
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n, () => SERVICE.create(), options);
  const { cluster } = sites;
  const writer = sites.connect(n - 1);
  const run = (seconds: number) => cluster.timing.run(seconds * SECOND);
  const open = (millis: number) =>
    void writer.submit(encodeOperation(OperationKind.Command, encodeJson(["open", millis])));
  const watch = (site: ReplicaId, query: Uint8Array) => {
    const client = sites.connect(site % n);
    const values: unknown[] = [];
    /** How far each value, taken as a time, was behind the clock when it arrived. */
    const ages: number[] = [];
    const watcher = { client, values, ages, isStale: false, stop: () => {} };
    watcher.stop = subscriptionsOf(client).subscribe([query], {
      next: ([outcome]) => {
        values.push(decodeJson(resultOf(outcome)));
        ages.push(cluster.world.clockOf(0) - Number(values.at(-1)));
      },
      onStale: (isStale) => {
        watcher.isStale = isStale;
      },
      end: (error) => expect.unreachable(String(error)),
    });
    return watcher;
  };
  const executed = () =>
    Math.max(
      ...cluster.replicas.map((self) => (cluster.alive(self) ? cluster.replica(self).status().executed : 0)),
    );
  const slotsIn = async (seconds: number): Promise<number> => {
    const before = executed();
    await run(seconds);
    return executed() - before;
  };
  /** Sets the clocks of the replicas ahead, as if that time had passed. */
  const shiftClocks = (millisOf: (self: ReplicaId) => number): void => {
    const { world } = cluster;
    const read = world.monotonicClockOf.bind(world);
    world.monotonicClockOf = (self) => read(self) + millisOf(self);
  };
  open(0);
  await run(3);
  return { cluster, run, open, watch, executed, slotsIn, shiftClocks };
}

const aboutOneASecond = (slots: number): boolean => slots >= 19 && slots <= 21;

test.each([
  { protocol: "dqpbft", n: 4, watchers: 1, roundTrip: 100_000 },
  { protocol: "dqpbft", n: 4, watchers: 20, roundTrip: 1_000 },
  { protocol: "dqpbft", n: 7, watchers: 20, roundTrip: 300_000 },
  { protocol: "destiny", n: 3, watchers: 20, roundTrip: 100_000 },
])("$protocol, $n replicas: $watchers watchers of the time take a slot a second", async (each) => {
  const { run, watch, slotsIn } = await auction(each.protocol, each.n, each);
  const all = Array.from({ length: each.watchers }, (_, site) => watch(site, queryOf("now", site)));
  await run(6);
  const before = all.map(({ values }) => values.length);
  expect(await slotsIn(20)).toSatisfy(aboutOneASecond);
  for (const [at, { values }] of all.entries())
    expect(values.length - Number(before[at])).toSatisfy(aboutOneASecond);

  for (const { stop } of all) stop();
  await run(3);
  expect(await slotsIn(10)).toBe(0);
});

test("a deadline shows without a write, and a query without the time causes no tick", async () => {
  const { run, open, watch, slotsIn } = await auction();
  watch(0, queryOf("end"));
  await run(3);
  expect(await slotsIn(5)).toBe(0);
  open(10_000);
  await run(1);
  const { values } = watch(1, queryOf("isOpen"));
  await run(8.9);
  expect(values).toEqual([true]);
  await run(1.8);
  expect(values).toEqual([true, false]);
});

test("commands that move the time leave no tick", async () => {
  const { run, open, watch, slotsIn } = await auction();
  const { values } = watch(0, queryOf("now"));
  await run(3);
  const write = async (count: number): Promise<number> => {
    let slots = 0;
    for (let each = 0; each < count; each += 1) {
      open(0);
      slots += await slotsIn(0.8);
    }
    return slots;
  };
  await write(3);
  values.length = 0;
  expect([await write(10), values.length]).toEqual([10, 10]);
});

test.each([0, 1, 2, 3])("ticks go on while replica %i is down", async (down) => {
  const { cluster, run, watch, slotsIn } = await auction();
  const all = [0, 1, 2, 3].map((site) => watch(site, queryOf("now")));
  await run(4);
  cluster.crash(down);
  await run(20);
  for (const { ages } of all) ages.length = 0;
  expect(await slotsIn(20)).toSatisfy(aboutOneASecond);
  for (const { ages } of all) expect(ages.length).toSatisfy(aboutOneASecond);
});

test("after an idle day, no replica gives a watcher the old time", async () => {
  const { cluster, run, watch, shiftClocks } = await auction();
  // The result of an earlier watcher must not be kept.
  const earlier = watch(1, queryOf("now"));
  await run(3);
  earlier.stop();
  await run(3);
  shiftClocks(() => DAY_MILLIS);
  const operations = [queryOf("now")];
  const query = { client: earlier.client.id, operations, subject: subjectOfQuery(operations, digestOf) };
  const caller = { caller: query.client, name: undefined, user: undefined };
  const { results } = cluster.replica(1).reads;
  cluster.step(1, () => expect(results.resultFor(query, caller).awaitsTime).toBe(true));
  const { ages } = watch(1, queryOf("now"));
  await run(5);
  expect(ages.length).toBeGreaterThan(1);
  expect(Math.max(...ages)).toBeLessThan(1_000);
});

test("watchers that come to an idle cluster wait for one tick, and do not read", async () => {
  const { run, watch, slotsIn } = await auction();
  // These order the barrier that polls need.
  for (const site of [0, 1, 2, 3]) watch(site, queryOf("end"));
  await run(5);
  const all = Array.from({ length: 20 }, (_, site) => watch(site, queryOf("now")));
  expect(await slotsIn(3)).toBeLessThanOrEqual(6);
  for (const { ages } of all) expect(ages[0]).toBeLessThan(1_500);
});

test("a single read gets a time of its own, although a watcher has a result", async () => {
  const { cluster, run, watch } = await auction();
  const { client } = watch(1, queryOf("now"));
  await run(3);
  const { results } = cluster.replica(1).reads;
  expect([1, 2].map(() => results.read(queryOf("now"), client.id))).toEqual([null, null]);
});

test("random numbers are new for each time, caller and argument, and take no further slot", async () => {
  const { run, watch, slotsIn } = await auction();
  const all = [watch(0, queryOf("draw")), watch(1, queryOf("draw"))];
  const other: unknown[] = [];
  subscriptionsOf((all[0] as (typeof all)[0]).client).subscribe([queryOf("draw", 1)], {
    next: ([outcome]) => void other.push(decodeJson(resultOf(outcome))),
    end: () => undefined,
  });
  await run(4);
  expect(await slotsIn(20)).toSatisfy(aboutOneASecond);
  const drawn = [...other, ...all.flatMap(({ values }) => values)];
  expect(drawn.length).toBeGreaterThan(60);
  expect(new Set(drawn).size).toBe(drawn.length);
});

test("while the clocks disagree, a result with the time becomes stale, and no empty tick is ordered", async () => {
  const { run, watch, slotsIn, shiftClocks } = await auction();
  const watcher = watch(1, queryOf("now"));
  await run(4);
  let isApart = true;
  shiftClocks((self) => 20_000 * (isApart ? self : 3));
  await run(0.8);
  expect(await slotsIn(2)).toBe(0);
  await run(10);
  expect(watcher.isStale).toBe(true);

  isApart = false;
  await run(30);
  expect(watcher.isStale).toBe(false);
  expect(await slotsIn(20)).toSatisfy(aboutOneASecond);
});

test.each([
  { protocol: "dqpbft", featureLevel: 9 },
  { protocol: "single-pbft", featureLevel: 10 },
])(
  "$protocol at level $featureLevel has no ticks, and its watchers read",
  async ({ protocol, featureLevel }) => {
    const { cluster, run, watch } = await auction(protocol, 4, { featureLevel });
    const { values } = watch(1, queryOf("now"));
    await run(8);
    expect(values.length).toBeGreaterThan(3);
    expect([...cluster.replica(1).reads.live.audiences].map(({ parts }) => parts)).toEqual([CallerPart.Slot]);
  },
);
