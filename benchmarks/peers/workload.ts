import { setTimeout as sleep } from "node:timers/promises";
import { resourceUse } from "@destiny/node/operator/local/resource-use";

/** A closed-loop load: each client sends its next request when it has the answer. */
export interface Workload {
  readonly clients: number;
  /** Commands that a client sends, and signs, at once. */
  readonly bundle: number;
  readonly valueBytes: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** What one run measured. */
export interface Result {
  /** Milliseconds from a request to its answer, at the median. */
  readonly p50: number;
  /** Commands per second. */
  readonly throughput: number;
  /** Processor time of all servers, in milliseconds for each command. */
  readonly cpuMillis: number;
  /** Processor time of the clients, in milliseconds for each command. */
  readonly clientCpuMillis: number;
}

/**
 * Measures a load whose clients run in this process and add the latency of each request to `latencies`. `servers` are the ids of the
 * servers' processes.
 */
export async function measureLoad(
  { warmupSeconds, seconds, bundle }: Workload,
  latencies: number[],
  servers: readonly number[],
): Promise<Result> {
  await sleep(warmupSeconds * 1_000);
  latencies.length = 0;
  const [start, serversBefore, clientsBefore] = [performance.now(), cpuMillisOf(servers), process.cpuUsage()];
  await sleep(seconds * 1_000);
  const { user, system } = process.cpuUsage(clientsBefore);
  const commands = latencies.length * bundle;
  if (commands === 0) throw new Error("no request was answered");
  return {
    throughput: (commands * 1_000) / (performance.now() - start),
    cpuMillis: (cpuMillisOf(servers) - serversBefore) / commands,
    clientCpuMillis: (user + system) / 1_000 / commands,
    p50: median(latencies),
  };
}

/** The processor time that these processes have used so far. */
export function cpuMillisOf(pids: readonly number[]): number {
  return 1_000 * pids.reduce((sum, pid) => sum + (resourceUse(pid)?.cpuSeconds ?? Number.NaN), 0);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length / 2;
  return ((sorted[Math.floor(middle)] ?? 0) + (sorted[Math.ceil(middle) - 1] ?? 0)) / 2;
}
