import { resultOf } from "@destiny/client/calls/operation-result";
import { Random } from "@destiny/core/kernel/random";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import type { Context } from "@destiny/core/service/calling/context";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { expect, test } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import { Sites } from "../round-trips.ts";
import { CountedSubscriptions } from "./counted-subscriptions.ts";
import { GATEWAY_LIES, lyingGateway, withoutOffer } from "./gateway-lies.ts";
import { HINT_LIES, HintLiar, type HintLie } from "./hint-lies.ts";

const SECOND = 1_000_000;
const ROUND_TRIP = 100_000;

/** A program at site 1 that pays and subscribes on one connection. A statement counts its account's payments. */
function bank(protocol = "dqpbft", n = 4) {
  const runs: number[] = [];
  const service = defineService({
    name: "bank",
    collections: { bookings: collection<number>().withIndexes({ account: (account) => account }) },
    commands: {
      pay: ({ bookings }, accounts: number[]) =>
        accounts.map((account) => {
          bookings.set(`${bookings.size}`, account);
          return [...bookings.index("account").keys({ equals: account })].length;
        }),
    },
    queries: {
      statement({ bookings }, account: number) {
        runs.push(account);
        return bookings.index("account").page({ equals: account }).entries.length;
      },
      draw: (_, __, context) => (context as unknown as Context).random(),
    },
  });
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n, () => service.create());
  const { cluster } = sites;
  const client = sites.connect(1);
  client.calls.configure({ isOrdered: true });
  const subscriptions = new CountedSubscriptions(client);
  const subscribe = (account: number, name = "statement") => {
    const results: { value: number; at: number; isPushed: boolean }[] = [];
    subscriptions.subscribe(
      [name, account],
      (outcome, isPushed) =>
        results.push({
          value: Number(decodeJson(resultOf(outcome))),
          at: cluster.world.engine.now,
          isPushed,
        }),
      () => undefined,
    );
    return results;
  };
  const pay = async (...accounts: number[]) => {
    const operation = encodeOperation(OperationKind.Command, encodeJson(["pay", accounts]));
    const { reply, position } = await client.calls.execute(operation, { deadlineMillis: 30_000 });
    const counts = decodeJson(resultOf(reply.outcomes[position])) as number[];
    return accounts.map((account, index) => ({
      account,
      count: counts[index] ?? 0,
      at: cluster.world.engine.now,
    }));
  };
  /** Has a replica change each read of a feed, or answer it itself. */
  const corrupt = (self: number, change: (read: ClientRead) => ClientRead | undefined): void =>
    void cluster.falseReads.set(self, (read) => {
      const isOfFeed = read.topic === ReadTopic.Feed;
      const changed = isOfFeed ? change(read) : read;
      if (changed !== undefined) cluster.step(self, ({ reads }) => reads.open(changed));
    });
  const run = (seconds: number) => cluster.timing.run(seconds * SECOND);
  const slots = () => cluster.replica(0).status().executed;
  return { cluster, runs, subscriptions, subscribe, pay, corrupt, run, slots };
}

test.each([
  { protocol: "dqpbft", n: 4 },
  { protocol: "destiny", n: 5 },
])("$protocol: 1,000 live queries beside 200 payments a second", async ({ protocol, n }) => {
  const { runs, subscribe, pay, run, slots } = bank(protocol, n);
  void pay(-1);
  await run(1);
  const results = Array.from({ length: 1_000 }, (_, account) => subscribe(account));
  await run(3);
  runs.length = 0;
  const random = new Random(1);
  const payments = [];
  while (payments.length < 300) {
    payments.push(pay(random.below(1_000), random.below(1_000)));
    await run(1 / 200);
  }
  await run(3);

  const booked = (await Promise.all(payments)).flat();
  const delayOf = ({ account, count, at }: (typeof booked)[number]): number =>
    (results[account]?.find(({ value }) => value >= count)?.at ?? Number.POSITIVE_INFINITY) - at;
  // Only a further payment to the same account during its read makes an update later.
  const lone = booked.filter((one) =>
    booked.every(
      (other) =>
        other === one || other.account !== one.account || Math.abs(other.at - one.at) > 2 * ROUND_TRIP,
    ),
  );
  expect(lone.length).toBeGreaterThan(500);
  expect(Math.max(...lone.map(delayOf))).toBeLessThanOrEqual(0.7 * ROUND_TRIP);
  expect(booked.filter((each) => delayOf(each) > ROUND_TRIP).length).toBeLessThan(0.03 * booked.length);
  expect(Math.max(...booked.map(delayOf))).toBeLessThanOrEqual(4 * ROUND_TRIP);
  expect(new Set(runs)).toEqual(new Set(booked.map(({ account }) => account)));
  const before = [runs.length, slots()];
  await run(12);
  expect([runs.length, slots()]).toEqual(before);
});

/** Pays seven times, and expects each count once and in order. Returns how many of the last three were pushed. */
async function payInTurn({ subscribe, pay, run }: ReturnType<typeof bank>): Promise<number> {
  const results = subscribe(7);
  subscribe(8);
  await run(2);
  for (let count = 1; count <= 7; count += 1) {
    void pay(7, 8, 8);
    await run(3);
    expect(results.map(({ value }) => value)).toEqual([...Array(count + 1).keys()]);
  }
  return results.slice(-3).filter(({ isPushed }) => isPushed).length;
}

// The client's feeds are at the replicas 1 and 0. The nearer one carries the bytes.
const LIARS = [
  ...Object.entries(HINT_LIES).map(([name, lie]) => ({ name, lie, self: 1, pushes: true })),
  { name: "previous result", lie: HINT_LIES["previous result"], self: 0, pushes: true },
  ...(["withheld", "invented", "needs a slot"] as const).map((name) => ({
    name,
    lie: HINT_LIES[name],
    self: 1,
    pushes: false,
  })),
];

test.each(LIARS)(
  "a lying replica stops no update and causes few reads: $name, at replica $self, with pushes $pushes",
  async ({ lie, self, pushes }) => {
    const scene = bank();
    const { cluster, runs, corrupt, run } = scene;
    const liar = new HintLiar(new Random(1), () => cluster.feedKeysOf(self));
    let lies = 0;
    const counted: HintLie = (real, knowledge) => {
      lies += real.length;
      return lie(real, knowledge);
    };
    corrupt(self, (read) => liar.falsify(pushes ? read : withoutOffer(read), counted));
    const pushed = await payInTurn(scene);
    expect(lies).toBeGreaterThan(2);
    if (pushes) expect(pushed).toBe(3);
    await run(5);
    runs.length = 0;
    await run(10);
    expect(runs).toEqual([]);
  },
);

test.each(Object.entries(GATEWAY_LIES))(
  "a lying gateway causes no false result, and no lasting delay: %s",
  async (_, lie) => {
    const { cluster, subscribe, pay, corrupt, run } = bank();
    let lies = false;
    const gateway = lyingGateway({ timing: cluster.timing, random: new Random(1) }, () =>
      lies ? lie : undefined,
    );
    for (const self of cluster.replicas) corrupt(self, gateway);
    const results = subscribe(7);
    for (const seconds of [2, 0.5, 0.5]) {
      await run(seconds);
      lies = results.length > 1;
      void pay(7);
    }
    await run(0.5);
    lies = false;
    await run(8);
    const values = results.map(({ value }) => value);
    expect(values).toEqual([0, 1, 2, 3].filter((count) => count !== 2 || values.includes(2)));
  },
);

test.each([
  { protocol: "dqpbft", n: 4, down: 3 },
  { protocol: "destiny", n: 3, down: 2 },
])("$protocol: with a member down, an update takes no read and no slot", async ({ protocol, n, down }) => {
  const { cluster, subscriptions, subscribe, pay, run, slots } = bank(protocol, n);
  cluster.crash(down);
  const slotsOfPayments = async (): Promise<number> => {
    await run(4);
    const before = slots();
    for (let count = 0; count < 5; count += 1) await Promise.all([pay(7), run(1)]);
    return slots() - before;
  };
  void pay(-1);
  const unwatched = await slotsOfPayments();
  const results = subscribe(7);
  expect(await slotsOfPayments()).toBe(unwatched);
  expect([results.map(({ value }) => value), subscriptions.reads]).toEqual([[5, 6, 7, 8, 9, 10], 0]);
});

test("updates continue after both replicas that give hints have restarted", async () => {
  const { cluster, subscribe, pay, run } = bank();
  const results = subscribe(7);
  for (const self of [1, 2]) {
    await run(3);
    cluster.crash(self);
    cluster.restart(self);
  }
  await run(3);
  void pay(7);
  await run(2);
  expect(results.map(({ value }) => value)).toEqual([0, 1]);
});

test("replicas that refuse to give hints are polled", async () => {
  const { cluster, subscribe, pay, corrupt, run } = bank();
  for (const self of cluster.replicas) corrupt(self, (read) => void read.reply(ReadRefusal.Unsupported));
  const results = subscribe(7);
  await run(1);
  void pay(7);
  await run(5);
  expect(results.map(({ value }) => value)).toEqual([0, 1]);
});

test("a query that needs a slot is read once a second", async () => {
  const { subscribe, run } = bank();
  const results = subscribe(0, "draw");
  await run(3);
  results.length = 0;
  await run(5);
  expect(results).toHaveLength(5);
});
