import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { note } from "@destiny/cli/output/print";
import { largest, median } from "../cluster/statistics.ts";
import type { Application, System } from "./loads.ts";
import { PostgresCluster } from "./postgres-cluster.ts";
import { earlierPayments, schemaOf, scriptOf } from "./postgres-loads.ts";

/** Starts PostgreSQL and fills it. The warm-up of each load chooses the fastest of these numbers of connections. */
export async function startPostgres(
  application: Application,
  accounts: number,
  candidates: readonly number[],
): Promise<System> {
  const cluster = await PostgresCluster.start();
  const fill = async (sql: string): Promise<void> => {
    await cluster.sql(sql);
    await cluster.sql("vacuum analyze");
    await cluster.awaitStandbys();
  };
  await fill(schemaOf(application, accounts));
  let best = 1;
  return {
    countPayments: async () => Number(await cluster.sql("select count(*) from payments")),
    addPayments: (count) => fill(earlierPayments(count, accounts)),
    async warmUp(load, seconds) {
      const trial = (connections: number) =>
        pgbench(cluster, scriptOf(load, accounts), connections, seconds / candidates.length);
      const rates: number[] = [];
      for (const connections of candidates) rates.push(Math.round((await trial(connections)).perSecond));
      best = candidates[rates.indexOf(largest(rates))] ?? best;
      note(`${load}, postgres: ${candidates.join(", ")} connections give ${rates.join(", ")} calls/s`);
    },
    async turn(load, seconds, loneSeconds) {
      const { perSecond, times } = await pgbench(cluster, scriptOf(load, accounts), best, seconds);
      if (perSecond === 0) throw new Error("pgbench has completed no call: give more --seconds");
      const { times: lone } = await pgbench(cluster, scriptOf(load, accounts), 1, loneSeconds);
      await cluster.awaitStandbys();
      return {
        perSecond,
        callsUnderWay: best,
        longestMillis: largest(times.concat(lone)),
        loneMillis: median(lone),
      };
    },
    stop: async () => cluster.stop(),
  };
}

/** Returns the rate without the time to connect, and the milliseconds of all calls. */
async function pgbench(cluster: PostgresCluster, script: string, connections: number, seconds: number) {
  writeFileSync(join(cluster.folder, "load.sql"), script);
  const threads = Math.ceil(availableParallelism() / 2);
  const output = await cluster.run(
    `pgbench --no-vacuum --protocol prepared --file load.sql --log --client ${connections} --jobs ${threads} --time ${Math.ceil(seconds)}`,
  );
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
