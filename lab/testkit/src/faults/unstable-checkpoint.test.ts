// A replica restarts from its newest checkpoint, even if that checkpoint is not stable. Peers cannot fetch
// such a state, so the replica must still serve the stable state, and the slots above it from its log.
import { CATALOGUE } from "@destiny/core/catalogue";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { CheckpointProof, CheckpointSig } from "@destiny/core/wire/peers/progress";
import { describe, expect, test } from "vitest";
import { serve } from "../all-coordinators.ts";
import { SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";

const [WRITER, FAULTY, LAGGING] = [0, 1, 2];
const MANY = 8;

const CASES = CATALOGUE.map(({ name, faults }) => ({ name, n: faults(3).f === 1 ? 3 : 4 }));

/** The slots of all checkpoints for which a share has been sent. */
function signed(cluster: Cluster): Set<number> {
  return new Set(
    cluster.sent.flatMap(({ message }) => (message instanceof CheckpointSig ? message.seq : [])),
  );
}

/** Submits commands until shares have been sent for `count` more checkpoints. */
function takeCheckpoints(cluster: Cluster, count: number): void {
  const wanted = signed(cluster).size + count;
  while (signed(cluster).size < wanted && cluster.now < 600 * SECOND) {
    const submission = cluster.submit(WRITER, `command at ${cluster.now}`);
    while (submission.answeredAt === null && cluster.now < 600 * SECOND) cluster.run(SECOND / 10);
    cluster.run(SECOND / 10);
  }
  expect(signed(cluster).size).toBeGreaterThanOrEqual(wanted);
  cluster.run(SECOND);
}

/** Stops the faulty replica for good and restarts the others. The lagging replica is then needed. */
function expectCatchUp(cluster: Cluster): void {
  for (const replica of cluster.others(LAGGING)) cluster.crash(replica);
  cluster.release();
  const running = cluster.others(FAULTY);
  for (const replica of running) cluster.restart(replica);
  serve(cluster, running, "after the restart");
  expect(cluster.executed(LAGGING)).toEqual(cluster.executed(WRITER));
}

describe.each(CASES)("$name: a needed replica catches up from restarted peers", ({ name, n }) => {
  function start(): Cluster {
    const parameters = { statusPeriod: SECOND, checkpointPeriod: 4 };
    const cluster = Cluster.of(name, { n, seed: 1, retryMicros: 2 * SECOND, parameters });
    cluster.crash(LAGGING);
    return cluster;
  }

  test.each([
    [0, 1],
    [1, 1],
    [3, MANY],
  ])("after %i stable and %i unstable checkpoints", (stable, unstable) => {
    const cluster = start();
    takeCheckpoints(cluster, stable);
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    takeCheckpoints(cluster, unstable);
    expectCatchUp(cluster);
  });

  test("after a late proof of an old checkpoint", () => {
    const cluster = start();
    cluster.drop(({ to, message }) => message instanceof CheckpointSig && to !== FAULTY);
    const proofs = cluster.hold(
      ({ message }) => message instanceof CheckpointProof || message instanceof Anchor,
    );
    takeCheckpoints(cluster, 1);
    cluster.run(8 * SECOND);
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    takeCheckpoints(cluster, MANY);
    proofs.lift();
    cluster.run(2 * SECOND);
    expectCatchUp(cluster);
  });
});
