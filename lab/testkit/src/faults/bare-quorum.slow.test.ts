// One-way cuts leave replicas in different views. Then f replicas stop for good, and most others restart and so
// lose what they had not logged. Every running replica is now needed, whatever view it is in.

import { Random } from "@destiny/core/kernel/random";
import { expect, test } from "vitest";
import { instanceAt, SECOND } from "../attacks/helpers.ts";
import { Cluster } from "../cluster.ts";
import { seedsFrom, TESTED_PROTOCOLS } from "../test-scope.ts";

const SEEDS = seedsFrom(1, 8);
const PATIENCE = 600 * SECOND;
const DQBFT = ["destiny", "dqhybster", "dqpbft", "dqsbft"];

/** Clients move away from a replica that has lost its D-instance, so their answers do not show this. */
function leads(cluster: Cluster, home: number): boolean {
  const { primary, active } = instanceAt(cluster, home, home);
  return active && primary === home;
}

function cutLinks(cluster: Cluster, random: Random): void {
  const { n } = cluster.faults;
  for (let round = 0; round < 4; round += 1) {
    const share = (20 + random.below(40)) / 100;
    const isCut = Array.from({ length: n * n }, () => random.chance(share));
    cluster.drop(({ from, to }) => isCut[from * n + to] === true);
    cluster.submit(random.below(n), `in round ${round}`);
    cluster.run(SECOND + random.below(7 * SECOND));
    cluster.release();
  }
}

function recovers(protocol: string, n: number, seed: number): boolean {
  const random = new Random(seed);
  const parameters = { statusPeriod: SECOND };
  const cluster = Cluster.of(protocol, { n, seed, retryMicros: 2 * SECOND, parameters });
  cutLinks(cluster, random);
  const running = [...cluster.replicas];
  for (let down = 0; down < cluster.faults.f; down += 1)
    for (const replica of running.splice(random.below(running.length), 1)) cluster.crash(replica);
  const restarted = running.filter(() => random.chance(0.8));
  for (const replica of restarted) cluster.crash(replica);
  for (const replica of restarted) cluster.restart(replica);

  const submissions = running.map((replica) => cluster.submit(replica, `last of ${replica}`));
  const homes = DQBFT.includes(protocol) ? running : [];
  const isDone = () =>
    submissions.every(({ answeredAt }) => answeredAt !== null) && homes.every((home) => leads(cluster, home));
  while (!isDone() && cluster.now < PATIENCE) {
    cluster.sent.length = 0;
    cluster.run(2 * SECOND);
  }
  return isDone();
}

/** The smallest clusters with f = 1 and f = 2. */
const CASES = TESTED_PROTOCOLS.flatMap(({ name, faults }) =>
  (faults(5).f === 2 ? [3, 5] : [4, 7]).map((n) => ({ name, n })),
);

test.each(CASES)("$name, n = $n: the remaining replicas answer after cuts and restarts", ({ name, n }) => {
  expect(SEEDS.filter((seed) => !recovers(name, n, seed))).toEqual([]);
});
