import type { Micros } from "@destiny/core/kernel/ids";
import { defaultParameters } from "@destiny/core/parameters";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { expect, test } from "vitest";
import { Cluster, commandOf } from "./cluster.ts";

const SECOND = 1_000_000;
const N = 7;
const FAR = N - 1;
const { pullDelay } = defaultParameters(N);
const { SbftPrepare, SbftShare } = MessageKind;

/** A cluster whose messages take `delays.far` to and from one replica. A test may change the delays. */
function clusterWith(delays: { near: Micros; far: Micros }): Cluster {
  const micros = (from: number, to: number): Micros => ([from, to].includes(FAR) ? delays.far : delays.near);
  const parameters = { statusPeriod: 600 * SECOND };
  return Cluster.of("single-sbft", { n: N, seed: 1, parameters, latency: () => ({ micros }) });
}

/** Gives each collector one slot, and returns the latencies. */
function runRound(cluster: Cluster): Micros[] {
  cluster.sent.length = 0;
  return Array.from({ length: N - 1 }, () => {
    const submission = cluster.submit(0, "command");
    cluster.run(3 * SECOND);
    return (submission.answeredAt ?? Number.POSITIVE_INFINITY) - submission.submittedAt;
  });
}

test.each([
  { near: 60_000, far: 100_000 },
  { near: 100_000, far: 230_000 },
])("sbft.md 4: every slot takes the fast path with delays of $near and $far µs", (delays) => {
  const cluster = clusterWith(delays);
  runRound(cluster);
  expect([cluster.executed(0).length, cluster.count(SbftPrepare)]).toEqual([N - 1, 0]);
});

test("sbft.md 8: overlapping slots that take over two pull delays stay on the fast path", () => {
  const cluster = clusterWith({ near: 250_000, far: 250_000 });
  for (let i = 0; i < 2; i += 1) runRound(cluster);
  cluster.sent.length = 0;
  for (let i = 0; i < 24; i += 1) {
    cluster.addClient(0).submit([commandOf(`command ${i}`)]);
    cluster.run(SECOND / 10);
  }
  cluster.run(2 * SECOND);
  expect(cluster.executed(1)).toHaveLength(2 * (N - 1) + 24);
  expect(cluster.count(SbftPrepare)).toBe(0);
  // The primary collects no slot, so it has not measured a quorum.
  const retries = cluster.sent.filter(({ from, message }) => from > 0 && message.kind === MessageKind.Pull);
  expect(retries).toHaveLength(0);
});

test("sbft.md 4: a replica that becomes slow costs each collector one wait, which follows the network", () => {
  const delays = { near: 100_000, far: 100_000 };
  const cluster = clusterWith(delays);
  runRound(cluster);
  Object.assign(delays, { near: 1_000, far: 1_000 });
  for (let i = 0; i < 30; i += 1) runRound(cluster);

  delays.far = 90_000;
  // The slow replica collects the first slot of a round.
  expect(Math.max(...runRound(cluster).slice(1))).toBeLessThan(pullDelay / 2);
  // The primary now collects in its place, and waits once too.
  runRound(cluster);
  expect(Math.max(...runRound(cluster))).toBeLessThan(pullDelay / 8);
});

test("sbft.md 4: a late replica is not waited for again until its shares are quicker than the slow path", () => {
  const delays = { near: 50_000, far: 400_000 };
  const cluster = clusterWith(delays);
  runRound(cluster);
  // Its shares now come 140 ms after a quorum's. That is within the wait, but the slow path takes 100 ms.
  delays.far = 120_000;
  for (let i = 0; i < 2; i += 1) runRound(cluster);
  expect(cluster.count(SbftPrepare)).toBeGreaterThanOrEqual((N - 2) * (N - 1));

  delays.far = 70_000;
  for (let i = 0; i < 3; i += 1) runRound(cluster);
  expect(cluster.count(SbftPrepare)).toBe(0);
});

test("sbft.md 4: a quorum that takes seconds lengthens the wait to three pull delays at most", () => {
  const cluster = clusterWith({ near: 1_000, far: 1_000 });
  cluster.hold(({ from, message }) => from > 0 && message.kind === SbftShare);
  cluster.submit(0, "held");
  cluster.run(1.5 * SECOND);
  cluster.release();
  runRound(cluster);
  cluster.drop(({ from, message }) => from === 1 && message.kind === SbftShare);
  expect(Math.max(...runRound(cluster))).toBeLessThan(3.5 * pullDelay);
});
