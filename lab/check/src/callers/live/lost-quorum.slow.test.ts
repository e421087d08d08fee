import { resultOf } from "@destiny/client/calls/operation-result";
import { EventStream } from "@destiny/client/events/event-stream";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { Status } from "@destiny/core/wire/peers/progress";
import type { Parcel } from "@destiny/simulator/network/network";
import { expect, test } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import { Sites } from "../round-trips.ts";
import { withoutOffer } from "./gateway-lies.ts";

const SECOND = 1_000_000;
/** The times that docs/reference/client-details.md states. */
const STALE_SECONDS = 9;
const RECOVERY_SECONDS = 12;

const SERVICE = defineService({
  name: "market",
  collections: { prices: collection<number>() },
  commands: {
    set({ prices }, price: number, { emit }) {
      prices.set("tea", price);
      emit("tea", price);
    },
  },
  queries: { price: ({ prices }) => prices.get("tea") },
});
const PRICE = encodeOperation(OperationKind.Query, encodeJson(["price", null]));

/** A cluster in which the price is 1. The writer's coordinator is the last replica. */
async function market(protocol: string, n: number) {
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n, () => SERVICE.create());
  const { cluster } = sites;
  const writer = sites.connect(n - 1);
  const run = (seconds: number) => cluster.timing.run(seconds * SECOND);
  const set = (price: number) =>
    writer.submit(encodeOperation(OperationKind.Command, encodeJson(["set", price])), {
      deadlineMillis: 60_000,
    });
  /** `warnings` counts how often the result has become stale. */
  const watch = (site: ReplicaId) => {
    const shown = { price: 0, isStale: false, warnings: 0 };
    subscriptionsOf(sites.connect(site)).subscribe([PRICE], {
      next: ([outcome]) => {
        shown.price = Number(decodeJson(resultOf(outcome)));
      },
      onStale: (isStale) => {
        shown.isStale = isStale;
        shown.warnings += Number(isStale);
      },
      end: (error) => expect.unreachable(String(error)),
    });
    return shown;
  };
  const betweenReplicas = (rule: (parcel: Parcel) => boolean) => (parcel: Parcel) =>
    parcel.from < n && parcel.to < n && rule(parcel);
  /** Loses the messages between replicas that the rule selects. No connection closes. */
  const drop = (rule: (parcel: Parcel) => boolean) => cluster.world.network.drop(betweenReplicas(rule));
  const alive = () => cluster.replicas.filter((self) => cluster.alive(self));
  const watched = () => alive().filter((self) => [...cluster.replica(self).reads.live.audiences].length > 0);
  const current = () => alive().filter((self) => cluster.replica(self).status().isCurrent);
  const slots = () => alive().map((self) => cluster.replica(self).status().executed);
  void set(1);
  await run(2);
  return { sites, cluster, run, set, watch, drop, watched, current, slots };
}
type Market = Awaited<ReturnType<typeof market>>;

function withoutPushes({ cluster }: Market): void {
  for (const self of cluster.replicas)
    cluster.falseReads.set(self, (read) => {
      // The replica must get the read that the client may cancel.
      Object.assign(read, withoutOffer({ ...read }));
      cluster.step(self, ({ reads }) => reads.open(read));
    });
}

/** Has the price set to 2. The watcher must not call the old price current for too long, and must get the new one. */
async function expectNewPrice({ set, run }: Market, shown: ReturnType<Market["watch"]>): Promise<void> {
  let isAnswered = false;
  void set(2).then(() => {
    isAnswered = true;
  });
  for (let seconds = 0; !isAnswered && seconds < 60; seconds += 1) await run(1);
  expect(isAnswered).toBe(true);
  await run(STALE_SECONDS);
  expect(shown).not.toMatchObject({ price: 1, isStale: false });
  await run(RECOVERY_SECONDS);
  expect(shown).toMatchObject({ price: 2, isStale: false });
}

const OUTAGES = {
  "lose their links to the others": (isCut: (replica: number) => boolean) => (parcel: Parcel) =>
    isCut(parcel.from) !== isCut(parcel.to),
  "are heard by the others, and hear nothing": (isCut: (replica: number) => boolean) => (parcel: Parcel) =>
    !isCut(parcel.from) && isCut(parcel.to),
  "hear all statuses, and execute nothing": (isCut: (replica: number) => boolean) => (parcel: Parcel) =>
    isCut(parcel.to) && !(parcel.content instanceof Status),
};

test.each(
  Object.entries(OUTAGES).flatMap(([name, outage]) =>
    [true, false].map((pushes) => [name, pushes, outage] as const),
  ),
)("a watcher moves if its replicas %s, with pushes %s", async (_, pushes, outage) => {
  const scene = await market("dqpbft", 6);
  if (!pushes) withoutPushes(scene);
  const shown = scene.watch(1);
  await scene.run(20);
  const feeds = scene.watched();
  expect([feeds.length, shown.price]).toEqual([2, 1]);

  scene.drop(outage((replica) => feeds.includes(replica)));
  await expectNewPrice(scene, shown);
  expect(scene.current()).toEqual(scene.cluster.replicas.filter((self) => !feeds.includes(self)));
});

test.each(["dqpbft", "destiny"])("%s: a liar does not keep a cut-off replica current", async (protocol) => {
  const scene = await market(protocol, 4);
  const { cluster } = scene;
  const cut = 1;
  const liar = 2;
  const shown = scene.watch(cut);
  await scene.run(3);
  expect(scene.watched()).toEqual([cut, liar]);

  // The liar votes with the others. Its feed goes on with signs of life alone, and its peer hears of no write.
  const { executed } = cluster.replica(cut).status();
  cluster.replica(liar).reads.results.onExecuted = () => undefined;
  scene.drop(({ from, to }) => from === cut || to === cut);
  const lie = (): void => {
    const status = new Status({ executed, stable: 0, decided: [], views: [] });
    cluster.step(cut, (replica) => replica.receive(liar, ROOT, status));
    cluster.timing.after(500, lie);
  };
  lie();
  await expectNewPrice(scene, shown);
  expect(scene.current()).not.toContain(cut);
});

test.each(["dqpbft", "destiny"])(
  "%s: all watchers are stale without a quorum, and recover",
  async (protocol) => {
    const { cluster, watch, run, set, current } = await market(protocol, 4);
    const all = Array.from({ length: 12 }, (_, each) => watch(each % 4));
    for (const self of [2, 3]) {
      await run(10);
      expect(all.map(({ price, isStale }) => [price, isStale])).toEqual(all.map(() => [1, false]));
      cluster.crash(self);
    }
    for (const seconds of [STALE_SECONDS, 30]) {
      await run(seconds);
      expect([current(), all.map(({ isStale }) => isStale)]).toEqual([[], all.map(() => true)]);
    }

    cluster.restart(3);
    await run(RECOVERY_SECONDS);
    expect(all.map(({ isStale }) => isStale)).toEqual(all.map(() => false));
    void set(2);
    await run(5);
    expect(all.map(({ price }) => price)).toEqual(all.map(() => 2));
  },
);

test.each([
  { protocol: "dqpbft", n: 4, down: [] },
  { protocol: "dqpbft", n: 4, down: [2] },
  { protocol: "destiny", n: 5, down: [2, 3] },
])("$protocol, $down down: watchers of an idle cluster take no slot, and are never stale", async (each) => {
  const { cluster, watch, run, slots, watched } = await market(each.protocol, each.n);
  for (const self of each.down) cluster.crash(self);
  await run(10);
  const shown = watch(1);
  await run(10);
  const before = [slots(), watched()];
  await run(60);
  expect([slots(), watched()]).toEqual(before);
  expect(shown).toEqual({ price: 1, isStale: false, warnings: 0 });
});

test("replicas stay current under load, although each status is ahead of them", async () => {
  const { cluster, set, run, current, slots } = await market("dqpbft", 4);
  // Only statuses reach replica 1 in time.
  cluster.world.network.meddle(({ to, content }) =>
    to === 1 ? { delays: [content instanceof Status ? 0 : SECOND], overtakes: true } : null,
  );
  for (let price = 2; price < 50; price += 1) {
    void set(price);
    await run(0.2);
    expect(current()).toEqual(cluster.replicas);
  }
  const [ahead = 0, behind = 0] = slots();
  expect(behind).toBeLessThan(ahead);
});

test("a stream of events goes on if the replicas at which it waits are cut off", async () => {
  const { sites, set, run, drop } = await market("dqpbft", 6);
  const numbers: number[] = [];
  const follow = async (): Promise<void> => {
    for await (const number of new EventStream(sites.connect(1).reader, { present: (event) => event.number }))
      numbers.push(number);
  };
  void follow();
  await run(3);
  drop(OUTAGES["lose their links to the others"]((replica) => replica === 1 || replica === 2));
  void set(2);
  await run(30);
  expect(numbers).toEqual([1, 2]);
});
