import type { Message } from "@destiny/core/wire/peers/messages";
import { CheckpointSig } from "@destiny/core/wire/peers/progress";
import { HotStuffBlock, HotStuffKind, HotStuffTimeout } from "@destiny/protocols/hotstuff/messages";
import { describe, expect, test } from "vitest";
import { expectCatchUp, expectClientMoves, expectOneOrder, serve } from "./all-coordinators.ts";
import { Cluster, commandOf } from "./cluster.ts";

const SECOND = 1_000_000;
const WINDOW = 8;
const { Block, Blocks, Vote, Timeout, Wish, Fetch } = HotStuffKind;

function start(n: number): Cluster {
  return Cluster.of("chained-hotstuff", { n, seed: 1, retryMicros: SECOND });
}

function isBlock(message: Message): message is HotStuffBlock {
  return message instanceof HotStuffBlock;
}

function isTimeout(message: Message, view: number): boolean {
  return message instanceof HotStuffTimeout && message.view === view;
}

/**
 * The leader of view 1 is `down`. Only the replicas `ahead` get a quorum's time-outs, and they give up view 2
 * too. Then the network heals, and some replicas restart.
 */
function startApart(roles: { n: number; down: number[]; ahead: number[]; restarted: number[] }): Cluster {
  const { n, down, ahead, restarted } = roles;
  const cluster = Cluster.of("chained-hotstuff", { n, seed: 1, retryMicros: null });
  for (const replica of down) cluster.crash(replica);
  cluster.drop(({ from, to }) => ahead.includes(from) && !ahead.includes(to));
  cluster.addClient(0).submit([new TextEncoder().encode("before the restart")]);
  cluster.run(10 * SECOND);
  const secondTimeouts = cluster.sent.filter(({ message }) => isTimeout(message, 2));
  expect(new Set(secondTimeouts.map(({ from }) => from))).toEqual(new Set(ahead));
  for (const replica of restarted) cluster.crash(replica);
  cluster.release();
  for (const replica of restarted) cluster.restart(replica);
  return cluster;
}

/** Submits a command whose first wish is lost, and expects an answer. */
function expectAnswer(cluster: Cluster, coordinator: number, patience = 120 * SECOND): void {
  const loss = cluster.drop(({ message }) => message.kind === Wish);
  const submission = cluster.submit(coordinator, "command");
  cluster.run(SECOND / 2);
  loss.lift();
  cluster.run(patience);
  expect(submission.answeredAt).not.toBeNull();
}

/** A cluster with a window of {@link WINDOW} blocks, in which replica 2 is down. */
function startWithSmallWindow({ unboundedCheckpoints = false } = {}): Cluster {
  const parameters = { statusPeriod: SECOND, checkpointPeriod: 4, orderWindow: WINDOW };
  const cluster = Cluster.of("chained-hotstuff", {
    n: 4,
    seed: 1,
    retryMicros: 2 * SECOND,
    parameters,
    unboundedCheckpoints,
  });
  cluster.crash(2);
  return cluster;
}

function highestBlock(cluster: Cluster): number {
  return Math.max(0, ...cluster.sent.flatMap(({ message }) => (isBlock(message) ? message.seq : [])));
}

/** Replica 2 returns and replica 1 stops for good, so that replica 2 must catch up for any progress. */
function expectProgressWithReturner(cluster: Cluster): void {
  cluster.crash(1);
  cluster.release();
  cluster.restart(2);
  serve(cluster, [0, 2, 3], "after the return");
  expect(cluster.executed(2)).toEqual(cluster.executed(0));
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
      const cluster = startApart({ n: 4, down: [1], ahead: [3], restarted: [0, 2, 3] });
      expectAnswer(cluster, coordinator);
    },
  );

  test.each([
    { n: 4, down: [1], ahead: [3] },
    { n: 7, down: [1, 4], ahead: [5, 6] },
  ])(
    "7: of $n replicas, those ahead prove a view's end for peers that keep one time-out each",
    ({ n, down, ahead }) => {
      const cluster = startApart({ n, down, ahead, restarted: ahead });
      cluster.drop(
        ({ from, to, message }) => ahead.includes(from) && !ahead.includes(to) && isTimeout(message, 1),
      );
      expectAnswer(cluster, 0);
    },
  );

  test("6: a lost wish costs one time-out, however far away the coordinator's view is", () => {
    expectAnswer(Cluster.of("chained-hotstuff", { n: 10, seed: 1, retryMicros: null }), 0, 2 * SECOND);
  });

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

  test.each([2, 5])("6: every coordinator is served with an orderWindow of %i", (orderWindow) => {
    const parameters = { orderWindow, checkpointPeriod: Math.floor(orderWindow / 2) };
    const cluster = Cluster.of("chained-hotstuff", { n: 4, seed: 1, retryMicros: null, parameters });
    for (const coordinator of [...cluster.replicas, ...cluster.replicas]) {
      const submission = cluster.submit(coordinator, `at ${cluster.now}`);
      cluster.run(2 * SECOND);
      expect(submission.answeredAt).not.toBeNull();
    }
  });

  test("6: restarted replicas far above the stable checkpoint prove their commits by further blocks", () => {
    const cluster = startWithSmallWindow({ unboundedCheckpoints: true });
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    for (let count = 0; count < 40 && highestBlock(cluster) < 5 * WINDOW; count += 1) {
      cluster.submit(0, `command ${count}`);
      cluster.run(SECOND / 2);
    }
    expect(highestBlock(cluster)).toBeGreaterThanOrEqual(5 * WINDOW);
    for (const replica of [0, 3]) cluster.crash(replica);
    for (const replica of [0, 3]) cluster.restart(replica);
    expectProgressWithReturner(cluster);
  });

  test.each([[[]], [[0]], [[0, 3]]])(
    "6: the chain rests while five checkpoints are not stable, and continues after a restart of %j",
    (restarted: number[]) => {
      const cluster = startWithSmallWindow();
      cluster.drop(({ message }) => message instanceof CheckpointSig);
      for (let count = 0; count < 20; count += 1) {
        cluster.addClient(0).submit([commandOf(`command ${count}`)]);
        cluster.run(SECOND);
      }
      expect(highestBlock(cluster)).toBeLessThan(6 * WINDOW);
      cluster.sent.length = 0;
      cluster.run(10 * SECOND);
      expect([cluster.count(Block), cluster.count(Timeout)]).toEqual([0, 0]);
      for (const replica of restarted) cluster.crash(replica);
      for (const replica of restarted) cluster.restart(replica);
      expectProgressWithReturner(cluster);
    },
  );

  test("8: a long chain without a stable checkpoint is fetched whole", () => {
    const cluster = startWithSmallWindow();
    cluster.drop(({ message }) => isBlock(message) && message.view % 4 === 1);
    const submission = cluster.submit(0, "never in three consecutive views");
    while (highestBlock(cluster) < 5 * WINDOW && cluster.now < 600 * SECOND) cluster.run(SECOND);
    expect(highestBlock(cluster)).toBeGreaterThanOrEqual(5 * WINDOW);
    expect(submission.answeredAt).toBeNull();
    expectProgressWithReturner(cluster);
  });

  test("8: a long gap is fetched over slow links while the chain grows", () => {
    const cluster = startWithSmallWindow({ unboundedCheckpoints: true });
    cluster.drop(({ from, to, message }) => message instanceof CheckpointSig && (from === 1 || to === 1));
    let waiting = cluster.submit(0, "first");
    while (highestBlock(cluster) < 1_000 && cluster.now < 600 * SECOND) {
      cluster.run(SECOND);
      if (waiting.answeredAt !== null) waiting = cluster.submit(0, `at ${cluster.now}`);
    }
    cluster.restart(2);
    for (let count = 0; count < 100 && waiting.answeredAt === null; count += 1) {
      const answers = cluster.hold(({ message }) => message.kind === Blocks);
      cluster.run(SECOND / 2);
      answers.lift();
    }
    expect(waiting.answeredAt).not.toBeNull();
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
