// Compares the gateway with a bare server on node:http and with etcd, under the same client. Usage: npm run bench:gateway -- --help
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decimal, whole } from "@destiny/cli/commands/options";
import { formatTable, printLine } from "@destiny/cli/output/print";
import { present } from "@destiny/core/kernel/invariant";
import { Command } from "commander";
import { VALUE_BYTES } from "../cluster/clients.ts";
import { median } from "../cluster/statistics.ts";
import { startDestiny } from "../peers/destiny-system.ts";
import { startEtcd } from "../peers/etcd-system.ts";
import { expectH2load, runH2load } from "../peers/h2load.ts";
import { isRead, LOADS, type Load } from "../peers/loads.ts";
import { type Figures, measure, type System } from "../peers/turn.ts";

const HTTP_LOADS = LOADS.filter(({ way }) => way === "get" || way === "put");
const COLUMNS = ["p50", "throughput", "cpuMillis", "slots"] as const;

const { rounds, seconds, warmup } = new Command("bench:gateway")
  .description("compare the gateway with a bare server on node:http and with etcd, on this machine")
  .option("--rounds <n>", "turns of each system under each load", whole(1, 100), 3)
  .option("--seconds <n>", "measured time of each turn", decimal(0.1, 3_600), 2)
  .option("--warmup <n>", "seconds of each load before its first turn", decimal(0.1, 3_600), 5)
  .parse()
  .opts<{ rounds: number; seconds: number; warmup: number }>();

async function startBare(): Promise<System> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-bench-"));
  const server = spawn(process.execPath, [join(import.meta.dirname, "bare-server.mjs"), `${VALUE_BYTES}`]);
  const [port] = await once(server.stdout, "data");
  const turn: System["turn"] = (load, duration) => {
    const calls = {
      url: `http://127.0.0.1:${port}/`,
      body: isRead(load) ? undefined : randomBytes(VALUE_BYTES),
      options: ["--h1", "-c", `${load.clients}`],
      answerBytes: isRead(load) ? VALUE_BYTES : 0,
    };
    return measure(load, [present(server.pid, "a process")], () => runH2load(folder, calls, duration));
  };
  const stop = (): void => {
    server.kill();
    rmSync(folder, { recursive: true });
  };
  return { takes: () => true, turn, stop };
}

/** One row for each system, with the medians of its turns. */
async function compare(load: Load, systems: ReadonlyMap<string, System>): Promise<string[][]> {
  const turns = new Map<string, Figures[]>();
  for (const [name, system] of systems) if (name !== "etcd") await system.turn(load, warmup);
  for (let round = 0; round < rounds; round += 1)
    for (const [name, system] of systems)
      turns.set(name, [...(turns.get(name) ?? []), await system.turn(load, seconds)]);
  return [...turns].map(([name, figures]) => {
    const medians = COLUMNS.map((column) => median(figures.map((each) => each[column] ?? 0)));
    return [load.name, name, ...medians.map(String)];
  });
}

expectH2load();
const systems = new Map<string, System>();
try {
  systems.set("etcd", await startEtcd());
  systems.set("node:http", await startBare());
  systems.set("gateway", await startDestiny({ protocol: "destiny", replicas: 3 }));
  const rows: string[][] = [];
  for (const load of HTTP_LOADS) rows.push(...(await compare(load, systems)));
  printLine(formatTable(["load", "system", "p50 ms", "requests/s", "servers' CPU ms", "slots"], rows));
} finally {
  for (const system of systems.values()) system.stop();
}
