// A replica restarts from its newest checkpoint, even if that checkpoint is not stable. Peers cannot fetch
// such a state, so the replica must still serve the slots below it from its log.
import { CATALOGUE } from "@destiny/core/catalogue";
import { CheckpointSig } from "@destiny/core/wire/peers/progress";
import { expect, test } from "vitest";
import { serve } from "../all-coordinators.ts";
import { SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";

const [WRITER, FAULTY, LAGGING] = [0, 1, 2];

const CASES = CATALOGUE.flatMap(({ name, faults }) =>
  [false, true].map((hasStable) => ({ name, n: faults(3).f === 1 ? 3 : 4, hasStable })),
);

/** Submits commands until a replica sends a share for a new checkpoint. */
function reachCheckpoint(cluster: Cluster): void {
  cluster.sent.length = 0;
  const isReached = () => cluster.sent.some(({ message }) => message instanceof CheckpointSig);
  for (let count = 0; count < 20 && !isReached(); count += 1) {
    const submission = cluster.submit(WRITER, `command ${count} at ${cluster.now}`);
    while (submission.answeredAt === null && cluster.now < 600 * SECOND) cluster.run(SECOND);
    cluster.run(SECOND);
  }
  expect(isReached()).toBe(true);
}

test.each(CASES)(
  "$name: a needed replica catches up from restarted peers (an earlier checkpoint is stable: $hasStable)",
  ({ name, n, hasStable }) => {
    const parameters = { statusPeriod: SECOND, checkpointPeriod: 4 };
    const cluster = Cluster.of(name, { n, seed: 1, retryMicros: 2 * SECOND, parameters });
    cluster.crash(LAGGING);
    if (hasStable) reachCheckpoint(cluster);
    cluster.drop(({ message }) => message instanceof CheckpointSig);
    reachCheckpoint(cluster);

    for (const replica of cluster.replicas) if (replica !== LAGGING) cluster.crash(replica);
    cluster.release();
    const running = cluster.replicas.filter((replica) => replica !== FAULTY);
    for (const replica of running) cluster.restart(replica);
    serve(cluster, running, "after the restart");
    expect(cluster.executed(LAGGING)).toEqual(cluster.executed(WRITER));
  },
);
