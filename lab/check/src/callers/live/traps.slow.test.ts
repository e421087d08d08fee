// What a reader must not learn from signatures and pushes that it shares with others.
import type { Client } from "@destiny/client/calls/client";
import { resultOf } from "@destiny/client/calls/operation-result";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import type { PushFrame } from "@destiny/core/wire/clients/client-reads";
import { expect, test, vi } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import { Sites } from "../round-trips.ts";

const SECOND = 1_000_000;

const SERVICE = defineService({
  name: "tender",
  collections: { bids: collection<number>() },
  commands: { bid: ({ bids }, price: number) => void bids.set("best", price) },
  queries: {
    price: ({ bids }) => bids.get("best") ?? 0,
    hasBid: ({ bids }) => bids.get("best") !== undefined,
  },
});
const queryOf = (name: string) => encodeOperation(OperationKind.Query, encodeJson([name, null]));

/** Four replicas with a bid of 1. `pushed` counts the frames that leave replica 1 for its feeds. */
async function tender() {
  const sites = new Sites(subjectOf({ protocol: "dqpbft", n: 4, slow: 0 }).protocol, 4, () =>
    SERVICE.create(),
  );
  const { cluster } = sites;
  const writer = sites.connect(3);
  const run = (seconds: number) => cluster.timing.run(seconds * SECOND);
  const bid = async (price: number): Promise<void> => {
    void writer.submit(encodeOperation(OperationKind.Command, encodeJson(["bid", price])));
    await run(1);
  };
  const pushed = vi.fn();
  cluster.falseReads.set(1, (read) => {
    const push = (frame: PushFrame): void => {
      pushed();
      read.push?.(frame);
    };
    cluster.step(1, ({ reads }) => reads.open({ ...read, push }));
  });
  /** Resolves just after the first result, so that no sign of life is due for some seconds. */
  const watch = async (name: string): Promise<unknown[]> => {
    const values: unknown[] = [];
    subscriptionsOf(sites.connect(1)).subscribe([queryOf(name)], {
      next: (outcomes) => void values.push(...outcomes.map((outcome) => decodeJson(resultOf(outcome)))),
      end: (error) => expect.unreachable(String(error)),
    });
    for (let step = 0; step < 50 && values.length === 0; step += 1) await run(0.2);
    await run(0.5);
    expect(pushed).toHaveBeenCalled();
    pushed.mockClear();
    return values;
  };
  await run(1);
  await bid(1);
  return { sites, cluster, run, bid, watch, pushed };
}

test("a path does not show whether another reader's result is the same as before", async () => {
  const { sites, cluster, run } = await tender();
  const [curious, other] = [sites.connect(1), sites.connect(1)];
  const read = ({ calls }: Client, name: string) =>
    calls.execute(queryOf(name), { deadlineMillis: 30_000, mayBeUnanimous: true });
  // The first reads order the barrier that the members need.
  await sites.roundTrips(() => Promise.all([read(curious, "hasBid"), read(other, "price")]));
  const gathered: ClientRead[] = [];
  cluster.falseReads.set(1, (each) => {
    if (gathered.push(each) === 2) cluster.step(1, ({ reads }) => reads.openUnanimous(gathered.splice(0)));
  });
  const { executed } = cluster.replica(1).status();
  const siblings: unknown[] = [];
  for (let round = 0; round < 3; round += 1) {
    const answers = Promise.all([read(curious, "hasBid"), read(other, "price")]);
    await run(2);
    siblings.push(...((await answers)[0].vouched?.evidence.vouches[0]?.path?.siblings ?? []));
  }
  expect(cluster.replica(1).status().executed).toBe(executed);
  expect(new Set(siblings).size).toBe(3);
});

test("a watcher gets no push when data changes that its result hides", async () => {
  const { bid, watch, pushed } = await tender();
  const values = await watch("hasBid");
  await bid(2);
  expect([values, pushed.mock.calls.length]).toEqual([[true], 0]);
});

test("a replica pushes no hint of a slot that a crash can take from it", async () => {
  const { cluster, run, bid, watch, pushed } = await tender();
  const values = await watch("price");
  const { executed } = cluster.replica(1).status();
  cluster.world.host(1).disk.stall();
  await bid(2);
  expect([cluster.replica(1).status().executed, pushed.mock.calls.length]).toEqual([executed + 1, 0]);

  cluster.crash(1);
  await run(15);
  expect([values, pushed.mock.calls.length]).toEqual([[1, 2], 0]);
});
