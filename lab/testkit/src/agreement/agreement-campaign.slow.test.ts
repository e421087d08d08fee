import { linearHybster } from "@destiny/core/agreement/linear-hybster/linear-hybster";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { hybster } from "@destiny/protocols/hybster/hybster";
import { expect, test } from "vitest";
import { randomRuns } from "./random-runs.ts";

const RUNS = 12;

test.each([
  [linearHybster, 3],
  [linearHybster, 4],
  [linearHybster, 5],
  [hybster, 3],
  [hybster, 4],
  [hybster, 5],
] as const)(
  "$0.name, n = $1: each slot decides one value under suspicions, losses and crashes",
  (protocol, n) => {
    for (const { seed, cluster } of randomRuns(protocol, FaultModel.hybrid(n), RUNS)) {
      // A collector whose checkpoint is old refuses shares: nobody's fault.
      const reasons = cluster.world.reports.map(({ reason }) => reason);
      expect(
        reasons.filter((reason) => reason !== Misbehaviour.OutsideWatermarks),
        `seed ${seed}`,
      ).toEqual([]);
    }
  },
);
