import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ProcessReport } from "@destiny/node/live/live-report";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, test } from "vitest";
import { describeRest } from "./cluster-summary.ts";

test.each<[ProcessReport["state"], string]>([
  ["running", "the other 3 go on"],
  ["frozen", "2 of 4 are left, and nothing executes"],
  ["starting", "2 of 4 are left, and nothing executes"],
])("one of four replicas is lost while another is %s", (other, text) => {
  const cluster = { description: { faults: FaultModel.byzantine(4) } } as LocalCluster;
  const states = ["ended", other, "running", "running"] as const;
  const processes = states.map((state, replica) => ({ replica, state, since: 0 }));
  expect(describeRest(cluster, processes, 0, true)).toContain(text);
});
