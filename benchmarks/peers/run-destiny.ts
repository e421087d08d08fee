import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { LoadReport } from "@destiny/cli/load/report";
import type { Result, Workload } from "./workload.ts";

/** A built checkout of Destiny, and which cluster of it to measure. */
export interface DestinyCluster {
  readonly checkout: string;
  readonly protocol: string;
  readonly replicas: number;
}

/** Measures a new Destiny cluster by `destiny bench`, with all of its defaults. */
export async function runDestiny(cluster: DestinyCluster, workload: Workload): Promise<Result> {
  const { clients, bundle, valueBytes, warmupSeconds, seconds } = workload;
  const numbers = { replicas: cluster.replicas, clients, bundle, payload: valueBytes };
  const times = { warmup: warmupSeconds, duration: seconds };
  const options = Object.entries({ protocol: cluster.protocol, ...numbers, ...times });
  const program = join(cluster.checkout, "packages/cli/dist/main.js");
  const args = [program, "bench", "--json", ...options.flatMap(([name, value]) => [`--${name}`, `${value}`])];
  const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 64 * 1_048_576 });
  const report = JSON.parse(stdout) as LoadReport;
  if (report.errors > 0 || report.executed === 0) {
    throw new Error(`the run in ${cluster.checkout} had errors: ${JSON.stringify(report.errorsByName)}`);
  }
  return {
    p50: report.latencyMs.p50,
    throughput: report.throughput,
    cpuMillis: (report.cpuSeconds.replicas * 1_000) / report.executed,
    clientCpuMillis: (report.cpuSeconds.clients * 1_000) / report.executed,
  };
}
