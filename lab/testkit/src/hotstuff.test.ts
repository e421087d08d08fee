import { HotStuffBlock, HotStuffKind } from "@destiny/core/ordering/hotstuff/messages";
import type { Message } from "@destiny/core/wire/peers/messages";
import { describe, expect, test } from "vitest";
import { expectCatchUp, expectClientMoves, expectOneOrder, serve } from "./all-coordinators.ts";
import { Cluster } from "./cluster.ts";

const SECOND = 1_000_000;
const { Block, Vote, Timeout, Wish, Fetch } = HotStuffKind;

function start(n: number): Cluster {
  return Cluster.of("chained-hotstuff", { n, seed: 1, retryMicros: SECOND });
}

function isBlock(message: Message): message is HotStuffBlock {
  return message instanceof HotStuffBlock;
}

describe("chained-hotstuff", () => {
  test.each([4, 5, 7])("n = %i: commands of all coordinators execute everywhere in one order", (n) => {
    expectOneOrder(start(n));
  });

  test("12: each block costs a proposal to all and a vote to the next leader, and no view times out", () => {
    const cluster = start(4);
    cluster.submit(2, "a");
    expect(cluster.settle()).toBe(true);
    const blocks = cluster.count(Block) / 3;
    expect(blocks).toBeGreaterThanOrEqual(4);
    expect(cluster.count(Vote)).toBe(3 * blocks);
    expect(cluster.count(Timeout)).toBe(0);
  });

  test("while there is nothing to do nobody proposes", () => {
    const cluster = start(4);
    cluster.submit(1, "a");
    expect(cluster.settle()).toBe(true);
    cluster.sent.length = 0;
    cluster.run(60 * SECOND);
    expect(cluster.sent).toEqual([]);
  });

  test.each([0, 1, 2, 3])("11.1: with replica %i of four crashed commands commit", (crashed) => {
    expectCatchUp(start(4), crashed);
  });

  test("13: with replicas 2 and 5 of seven crashed commands commit", () => {
    const cluster = start(7);
    for (const crashed of [2, 5]) cluster.crash(crashed);
    serve(cluster, [0, 1, 3, 4, 6], "one");
  });

  test("7: leaders that have been down for some seconds cost no time-out", () => {
    const cluster = Cluster.of("chained-hotstuff", { n: 10, seed: 1, parameters: { statusPeriod: SECOND } });
    for (const crashed of [4, 5, 8]) cluster.crash(crashed);
    cluster.run(5 * SECOND);
    for (const coordinator of [3, 2, 9]) {
      const submission = cluster.submit(coordinator, `from ${coordinator}`);
      cluster.run(0.9 * SECOND);
      expect(submission.answeredAt).not.toBeNull();
    }
  });

  test.each([0, 2, 3])(
    "7: commands commit after a restart has lost the only proof of a view's end, with coordinator %i",
    (coordinator) => {
      const cluster = Cluster.of("chained-hotstuff", { n: 4, seed: 1, retryMicros: null });
      const running = [0, 2, 3];
      // The leader of view 1 is down. Only replica 3 gets a quorum's time-outs, and it gives up view 2 too.
      cluster.crash(1);
      cluster.drop(({ from }) => from === 3);
      cluster.addClient(0).submit([new TextEncoder().encode("lost in the restart")]);
      cluster.run(10 * SECOND);
      const lastTimeoutOf = (replica: number) =>
        cluster.sent.findLast(({ from, message }) => from === replica && message.kind === Timeout)?.message;
      expect(running.map(lastTimeoutOf)).toMatchObject([{ view: 1 }, { view: 1 }, { view: 2 }]);

      for (const replica of running) cluster.crash(replica);
      cluster.release();
      for (const replica of running) cluster.restart(replica);
      const loss = cluster.drop(({ message }) => message.kind === Wish);
      const submission = cluster.submit(coordinator, "after the restart");
      cluster.run(SECOND / 2);
      loss.lift();
      cluster.run(120 * SECOND);
      expect(submission.answeredAt).not.toBeNull();
    },
  );

  test("a client whose coordinator has crashed moves to another one", () => {
    expectClientMoves(start(4));
  });

  test("8: a replica that missed blocks fetches them", () => {
    const cluster = start(4);
    cluster.drop(({ to, message }) => to === 3 && message.kind === Block);
    serve(cluster, [0, 1, 2], "one");
    cluster.release();
    serve(cluster, [0, 1, 2], "two");
    expect(cluster.count(Fetch)).toBeGreaterThan(0);
    expect(cluster.executed(3)).toEqual(cluster.executed(0));
  });

  test("answered commands survive a crash of all replicas at once", () => {
    const cluster = start(4);
    serve(cluster, cluster.replicas, "one");
    const before = cluster.executed(0);
    for (const replica of cluster.replicas) cluster.crash(replica);
    for (const replica of cluster.replicas) cluster.restart(replica);
    serve(cluster, cluster.replicas, "two");
    expect(cluster.executed(0).slice(0, before.length)).toEqual(before);
  });

  test("4: blocks that different replicas had to fetch survive a crash of all replicas", () => {
    const cluster = start(4);
    cluster.drop(({ to, message }) => isBlock(message) && to === (message.view + 2) % 4);
    serve(cluster, cluster.replicas, "one");
    const before = cluster.executed(0);
    expect(cluster.count(Fetch)).toBeGreaterThan(0);
    for (const replica of cluster.replicas) cluster.crash(replica);
    cluster.release();
    for (const replica of cluster.replicas) cluster.restart(replica);
    serve(cluster, cluster.replicas, "two");
    for (const replica of cluster.replicas) {
      expect(cluster.executed(replica).slice(0, before.length)).toEqual(before);
    }
  });

  test("6: the commands of a block that was left out are proposed again", () => {
    const cluster = Cluster.of("chained-hotstuff", { n: 4, seed: 1, retryMicros: null });
    let lost: number | null = null;
    cluster.drop(({ message }) => {
      if (!isBlock(message) || message.value.bytes.length === 0) return false;
      lost ??= message.view;
      return message.view === lost;
    });
    serve(cluster, [1], "one");
    expect(lost).not.toBeNull();
  });
});
