// A replica restarts from its newest checkpoint, even if that checkpoint is not stable. Peers cannot fetch
// such a state, so the replica must still serve the stable state, and the slots above it from its log.

import { UNSTABLE_MAX } from "@destiny/core/replica/checkpoints/transfer/snapshots";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { type Message, MessageKind } from "@destiny/core/wire/peers/messages";
import { CheckpointProof, CheckpointSig } from "@destiny/core/wire/peers/progress";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { describe, expect, test } from "vitest";
import { serve } from "../all-coordinators.ts";
import { SECOND } from "../attacks/helpers.ts";
import { Cluster, commandOf } from "../cluster.ts";

const WRITER = 0;
const FAULTY = 1;
const LAGGING = 2;
const MANY = 8;

const CASES = ALL_PROTOCOLS.map(({ name, faults }) => ({ name, n: faults(3).f === 1 ? 3 : 4 }));

/** The slots of all checkpoints for which a share has been sent. */
function signed(cluster: Cluster): Set<number> {
  return new Set(
    cluster.sent.flatMap(({ message }) => (message instanceof CheckpointSig ? message.seq : [])),
  );
}

/** Submits commands until shares have been sent for `count` more checkpoints. */
function takeCheckpoints(cluster: Cluster, count: number): void {
  const wanted = signed(cluster).size + count;
  const goesOn = (): boolean => signed(cluster).size < wanted && cluster.now < 600 * SECOND;
  while (goesOn()) {
    const submission = cluster.submit(WRITER, `command at ${cluster.now}`);
    while (submission.answeredAt === null && goesOn()) cluster.run(SECOND / 10);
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

function startCluster({ name, n }: (typeof CASES)[number], unboundedCheckpoints = false): Cluster {
  const parameters = { statusPeriod: SECOND, checkpointPeriod: 4 };
  return Cluster.of(name, { n, seed: 1, retryMicros: 2 * SECOND, parameters, unboundedCheckpoints });
}

/** The slots of the states on a replica's disk. */
function statesOf(cluster: Cluster, replica: number): number[] {
  const newest = cluster.world.host(replica).disk.loadCheckpoint();
  return newest === null ? [] : [...(newest.older ?? []), newest].map(({ seq }) => seq);
}

/** Submits a command in each tenth of a second, each of a new client, so that none waits for an answer. */
function offer(cluster: Cluster, count: number): void {
  for (let index = 0; index < count; index += 1) {
    cluster.addClient(WRITER).submit([commandOf(`offered at ${cluster.now}`)]);
    cluster.run(SECOND / 10);
  }
}

function isProof(message: Message): boolean {
  return message instanceof CheckpointProof || message instanceof Anchor;
}

describe.each(CASES)("$name: a needed replica catches up from restarted peers", (protocol) => {
  function start(isUnbounded: boolean): Cluster {
    const cluster = startCluster(protocol, isUnbounded);
    cluster.crash(LAGGING);
    return cluster;
  }

  test.each([
    [0, 1, false],
    [1, 1, false],
    [3, UNSTABLE_MAX, false],
    [3, MANY, true],
  ])("after %i stable and %i unstable checkpoints, unbounded: %s", (stable, unstable, isUnbounded) => {
    const cluster = start(isUnbounded);
    takeCheckpoints(cluster, stable);
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    takeCheckpoints(cluster, unstable);
    expectCatchUp(cluster);
  });

  test.each([false, true])("after a late proof, unbounded: %s", (isUnbounded) => {
    const cluster = start(isUnbounded);
    cluster.drop(({ to, message }) => message instanceof CheckpointSig && to !== FAULTY);
    const proofs = cluster.hold(({ message }) => isProof(message));
    takeCheckpoints(cluster, 1);
    cluster.run(8 * SECOND);
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    offer(cluster, 4 * MANY);
    cluster.run(2 * SECOND);
    expect(statesOf(cluster, WRITER).length > UNSTABLE_MAX).toBe(isUnbounded);
    proofs.lift();
    cluster.run(2 * SECOND);
    expectCatchUp(cluster);
  });
});

describe.each(CASES)("$name: a disk has at most five states that are not stable", (protocol) => {
  test("at a replica that gets no proofs, which continues with the next proof", () => {
    const cluster = startCluster(protocol);
    const loss = cluster.drop(
      ({ to, message }) => to === LAGGING && (isProof(message) || message instanceof CheckpointSig),
    );
    offer(cluster, 4 * MANY);
    cluster.run(2 * SECOND);
    expect(signed(cluster).size).toBeGreaterThan(UNSTABLE_MAX);
    expect(statesOf(cluster, LAGGING)).toHaveLength(UNSTABLE_MAX);
    loss.lift();
    cluster.run(3 * SECOND);
    expect(cluster.executed(LAGGING)).toEqual(cluster.executed(WRITER));
  });
});

test("a replica that waits for an anchor asks for one when it gets the proof of a later checkpoint", () => {
  // Statuses, which also bring anchors, are not sent.
  const cluster = Cluster.of("dqpbft", { n: 4, seed: 1, parameters: { checkpointPeriod: 4 } });
  const loss = cluster.drop(
    ({ to, message }) => to === LAGGING && (isProof(message) || message instanceof CheckpointSig),
  );
  offer(cluster, 4 * MANY);
  expect(cluster.executed(LAGGING).length).toBeLessThan(cluster.executed(WRITER).length);
  loss.lift();
  offer(cluster, MANY);
  expect(cluster.count(MessageKind.FetchAnchor)).toBeGreaterThan(0);
  expect(cluster.executed(LAGGING)).toEqual(cluster.executed(WRITER));
});

test.each(CASES.filter(({ name }) => ["destiny", "dqpbft"].includes(name)))(
  "$name: a collector that withholds the proofs of early checkpoints does not pause the execution",
  ({ name, n }) => {
    // Each command makes a checkpoint due, and replica 0 collects all of the first period.
    const parameters = { checkpointBytes: 1, pullDelay: SECOND };
    const cluster = Cluster.of(name, { n, seed: 1, parameters });
    cluster.drop(({ from, message }) => from === 0 && isProof(message));
    for (let count = 0; count < 3 * UNSTABLE_MAX; count += 1) {
      const submission = cluster.submit(1, `command ${count}`);
      cluster.run(SECOND / 10);
      expect(submission.answeredAt).not.toBeNull();
    }
    expect(signed(cluster).size).toBeGreaterThan(2 * UNSTABLE_MAX);
  },
);
