import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";

const MILLISECOND = 1_000;
const SECOND = 1_000_000;
const N = 4;
/** A round trip to the slow replica takes less than the pull delay, so no time-out reveals that replica. */
const LAG = 400 * MILLISECOND;
const PARAMETERS = { pullDelay: SECOND, suspicionDelay: 4 * SECOND, statusPeriod: SECOND };

/** A cluster with random latencies of up to `jitter`, and a function that delays the links of one replica. */
function laggingCluster(protocol: string, slow: ReplicaId, seed: number, jitter: Micros) {
  let lag = 0;
  const isSlowLink = (from: number, to: number): boolean => from < N && to < N && [from, to].includes(slow);
  const cluster = Cluster.of(protocol, {
    n: N,
    seed,
    parameters: PARAMETERS,
    latency: (random) => ({
      micros: (from, to) => MILLISECOND + random.below(jitter) + (isSlowLink(from, to) ? lag : 0),
    }),
  });
  const setLag = (micros: Micros): void => {
    lag = micros;
  };
  return { cluster, setLag };
}

/** Keeps one request of a client of each of these coordinators under way. */
function runLoaded(cluster: Cluster, coordinators: readonly ReplicaId[], span: Micros): void {
  for (const end = cluster.now + span; cluster.now < end; cluster.run(50 * MILLISECOND)) {
    for (const coordinator of coordinators) {
      if (cluster.client(coordinator).outstanding === 0) cluster.submit(coordinator, "command");
    }
  }
}

// Slots that the slow O-primary collects are decided slowly. Unless other replicas collect them too, the
// backups conclude that the whole cluster is slow, and do not complain.
test.each([1, 2, 3])(
  "dqsbft: a slow O-primary is replaced although it is a collector too (seed %i)",
  (seed) => {
    const { cluster, setLag } = laggingCluster("dqsbft", 0, seed, 80 * MILLISECOND);
    runLoaded(cluster, cluster.replicas, SECOND);

    setLag(LAG);
    runLoaded(cluster, cluster.replicas, 8 * SECOND);

    expect(cluster.replica(1).status().instances[cluster.oInstance]?.primary).toBe(1);
  },
);

test("single-sbft: the primary collects for a slow collector that only the backups know to be late", () => {
  const { cluster, setLag } = laggingCluster("single-sbft", 3, 1, MILLISECOND);
  setLag(LAG);
  runLoaded(cluster, [0], 4 * SECOND);

  const before = cluster.executed(0).length;
  runLoaded(cluster, [0], 2 * SECOND);

  // Six commands execute if every third slot waits for the slow collector.
  expect(cluster.executed(0).length - before).toBeGreaterThan(24);
});

test("sbft.md 4: no collector waits for a late replica, and the fast path returns with that replica", () => {
  const { cluster, setLag } = laggingCluster("dqsbft", 3, 1, MILLISECOND);
  setLag(LAG);
  runLoaded(cluster, [0, 1, 2], 4 * SECOND);

  const { submissions } = cluster.client(0);
  const first = submissions.length;
  runLoaded(cluster, [0, 1, 2], 2 * SECOND);
  const measured = submissions.slice(first, -1);
  const latencies = measured.map(({ submittedAt, answeredAt }) => (answeredAt ?? cluster.now) - submittedAt);
  expect(latencies.length).toBeGreaterThan(24);
  // The shortest wait for the fast path is a sixteenth of the pull delay.
  expect(Math.max(...latencies)).toBeLessThan(PARAMETERS.pullDelay / 16);

  setLag(0);
  runLoaded(cluster, [0, 1, 2], 2 * SECOND);
  cluster.sent.length = 0;
  runLoaded(cluster, [0, 1, 2], SECOND);
  expect(cluster.count(MessageKind.SbftFast)).toBeGreaterThan(0);
  expect(cluster.count(MessageKind.SbftPrepare)).toBe(0);
});

test("a distant O-primary stays while only one coordinator has batches to compare it with", () => {
  const cluster = Cluster.of("dqpbft", {
    n: N,
    seed: 1,
    latency: () => ({ micros: () => 80 * MILLISECOND }),
  });
  runLoaded(cluster, [1], 15 * SECOND);
  expect(cluster.count(MessageKind.Complaint)).toBe(0);
});
