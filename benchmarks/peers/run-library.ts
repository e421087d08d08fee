import { randomBytes } from "node:crypto";
import { withThrowawayCluster } from "@destiny/cli/cluster/throwaway-cluster";
import { Progress } from "@destiny/cli/output/progress";
import type { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { childrenOf } from "@destiny/node/operator/local/resource-use";
import { type Connection, connect } from "destiny";
import { measureLoad, type Result, type Workload } from "./workload.ts";

const KEYS = 10_000;

/** Measures a new cluster of three under a few `connect()` clients, which share the workload's calls as application servers do. */
export function runLibrary(connections: number, workload: Workload): Promise<Result> {
  const progress = Object.assign(new Progress(false), { stage: () => undefined });
  const scene = { signal: new AbortController().signal, progress };
  return withThrowawayCluster({ protocol: "destiny", replicas: 3 }, scene, async ({ cluster }) => {
    const all = await Promise.all(Array.from({ length: connections }, () => connect(cluster.description)));
    try {
      return await measure(cluster, all, workload);
    } finally {
      await Promise.all(all.map((connection) => connection.close()));
    }
  });
}

async function measure(
  cluster: LocalCluster,
  all: readonly Connection[],
  workload: Workload,
): Promise<Result> {
  const value = randomBytes(workload.valueBytes);
  const latencies: number[] = [];
  let puts = 0;
  let isRunning = true;
  const putRepeatedly = async (connection: Connection): Promise<void> => {
    while (isRunning) {
      const start = performance.now();
      puts += 1;
      await connection.put(`load-${puts % KEYS}`, value);
      latencies.push(performance.now() - start);
    }
  };
  const lanes = Array.from({ length: workload.clients / all.length }, () => all.map(putRepeatedly)).flat();
  const servers = [...cluster.processes.values()].flatMap(({ pid }) => [pid, ...childrenOf(pid)]);
  const measuring = measureLoad(workload, latencies, servers).finally(() => {
    isRunning = false;
  });
  const [result] = await Promise.all([measuring, ...lanes]);
  return result;
}
