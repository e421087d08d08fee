import type { Parameters } from "@destiny/core/parameters";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { expectCatchUp, expectOneOrder } from "../all-coordinators.ts";
import { Cluster } from "../cluster.ts";

const SECOND = 1_000_000;
const PERIOD = 4;

function start(name: string, n: number, parameters: Partial<Parameters> = {}): Cluster {
  const common = { n, seed: 1, retryMicros: SECOND };
  return Cluster.of(name, { ...common, parameters: { statusPeriod: SECOND, ...parameters } });
}

test.each(ALL_PROTOCOLS)("$name: commands of all replicas execute everywhere in one order", ({ name }) => {
  for (const n of [4, 5, 7]) expectOneOrder(start(name, n));
});

test.each(ALL_PROTOCOLS)(
  "$name: whichever replica is down, commands execute, and it catches up",
  ({ name }) => {
    const cluster = start(name, 4);
    for (const replica of cluster.replicas) expectCatchUp(cluster, replica);
    const { instances } = cluster.replica(0).status();
    // Dispel has no views: no replica leads.
    expect(instances.some(({ entered, primary }) => entered > 0 || primary === null)).toBe(true);
  },
);

test.each(ALL_PROTOCOLS)(
  "$name: checkpoints become stable, and the log before them is deleted",
  ({ name }) => {
    const cluster = start(name, 4, { checkpointPeriod: PERIOD });
    const { hosts } = cluster.world;
    for (const { disk } of hosts) disk.retainedSlotsMax = 0;
    const recordsAfter = (commands: number): number[] => {
      for (let i = 0; i < commands; i += 1) {
        cluster.submit(i % 4, `${i}`);
        cluster.run(SECOND);
      }
      return hosts.map(({ disk }) => [...disk.records()].length);
    };
    const few = Math.max(...recordsAfter(2 * PERIOD + 2));
    const before = cluster.replicas.map((replica) => cluster.replica(replica).status().stable);
    expect(Math.min(...before)).toBeGreaterThan(0);
    expect(Math.max(...recordsAfter(8 * PERIOD))).toBeLessThan(2 * few);
    for (const replica of cluster.replicas) {
      const { stable, executed } = cluster.replica(replica).status();
      expect(stable).toBeGreaterThan(executed - 2 * PERIOD);
    }
  },
);
