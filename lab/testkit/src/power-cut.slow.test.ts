import { valueIn } from "@destiny/core/ordering/batch-validity";
import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";
import { TESTED_PROTOCOLS } from "./test-scope.ts";

/** Longer than a command takes from its client into execution everywhere, in any protocol. */
const SPAN_MICROS = 90_000;
const MOMENTS = 15;

test.each(TESTED_PROTOCOLS)(
  "$name: all replicas stop at once, at any moment, and go on where they were",
  ({ name }) => {
    const n = 4;
    for (let moment = 1; moment <= MOMENTS; moment += 1) {
      const cluster = Cluster.of(name, {
        n,
        seed: moment,
        retryMicros: 200_000,
        delays: { diskMicros: 8_000 },
        parameters: { statusPeriod: 250_000 },
      });
      const submissions = cluster.replicas.map((replica) => cluster.submit(replica, `from ${replica}`));
      cluster.run((SPAN_MICROS * moment) / MOMENTS);
      const where = `stopped after ${moment} of ${MOMENTS} parts of the time`;
      for (const replica of cluster.replicas) cluster.crash(replica);
      for (const replica of cluster.replicas) cluster.restart(replica);
      expect(unreadIn(cluster), where).toEqual([]);
      cluster.run(20_000_000);
      expect(
        submissions.filter(({ answeredAt }) => answeredAt === null),
        where,
      ).toEqual([]);
      const order = cluster.executed(0);
      expect(new Set(order).size, where).toBe(n);
      for (const replica of cluster.replicas) expect(cluster.executed(replica), where).toEqual(order);
    }
  },
);

/**
 * Logged values of which a replica would not know, after its restart, whether clients have signed what is in
 * them.
 */
function unreadIn(cluster: Cluster): string[] {
  return cluster.replicas.flatMap((replica) =>
    [...cluster.world.host(replica).disk.records()]
      .filter(({ message }) => valueIn(message) !== null)
      .filter(({ instance, message }) => cluster.replica(replica).checks(instance, message) === null)
      .map(({ instance, seq }) => `replica ${replica}, instance ${instance}, slot ${seq}`),
  );
}
