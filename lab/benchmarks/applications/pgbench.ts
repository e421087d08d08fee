import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { note } from "@destiny/cli/output/print";
import { largest } from "../cluster/statistics.ts";
import type { PostgresCluster } from "./postgres-cluster.ts";

/** A script of pgbench, which chooses among several in proportion to their weights. */
export interface Script {
  readonly text: string;
  readonly weight: number;
}

/** Tries each of these numbers of connections for a second, and returns the one with the highest rate. */
export async function fastestConnections(
  cluster: PostgresCluster,
  scripts: readonly Script[],
  candidates: readonly number[],
): Promise<number> {
  const rates: number[] = [];
  for (const connections of candidates) {
    const { perSecond } = await pgbench(cluster, scripts, connections, 1);
    rates.push(Math.round(perSecond));
  }
  note(`postgres: ${candidates.join(", ")} connections give ${rates.join(", ")} calls/s`);
  return candidates[rates.indexOf(largest(rates))] ?? 1;
}

/** Returns the rate without the time to connect, and the milliseconds of all calls. */
export async function pgbench(
  cluster: PostgresCluster,
  scripts: readonly Script[],
  connections: number,
  seconds: number,
) {
  for (const [at, { text }] of scripts.entries()) writeFileSync(join(cluster.folder, `load-${at}.sql`), text);
  const threads = Math.ceil(availableParallelism() / 2);
  const output = await cluster.run(
    `pgbench --no-vacuum --protocol prepared --log --client ${connections} --jobs ${threads} --time ${Math.ceil(seconds)}`,
    ...scripts.map(({ weight }, at) => `--file=load-${at}.sql@${weight}`),
  );
  if (/^number of failed transactions: [1-9]/m.test(output)) throw new Error(`calls have failed:\n${output}`);
  // pgbench prints no rate if connecting has taken all of its time.
  const perSecond = Number(/^tps = ([\d.]+)/m.exec(output)?.[1] ?? 0);
  const logs = readdirSync(cluster.folder).filter((name) => name.startsWith("pgbench_log"));
  const times = logs.flatMap((name) => {
    const text = readFileSync(join(cluster.folder, name), "utf8");
    rmSync(join(cluster.folder, name));
    return Array.from(text.matchAll(/^\d+ \d+ (\d+)/gm), ([, micros]) => Number(micros) / 1_000);
  });
  return { perSecond, times };
}
