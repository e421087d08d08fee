import { writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { decimal, whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { againstOption, findBuilds, inEachBuild, printCosts, takeTurns } from "../cluster/against.ts";
import { BenchCluster } from "../cluster/bench-cluster.ts";
import { namesOption, runToEnd } from "../cluster/command.ts";
import { measuredCommit } from "../cluster/commit.ts";
import { rounded } from "../cluster/statistics.ts";
import { ApiServer, kubernetesVersion } from "../peers/api-server.ts";
import { EtcdCluster, etcdVersion } from "../peers/etcd-cluster.ts";
import { ARRANGEMENTS } from "../peers/record.ts";
import { type WorkloadFigures, type WorkloadRecord, workloadTable } from "./record.ts";
import { type Endpoint, kubernetesTurn, rangeTurn, readTurn, watchTurn } from "./turns.ts";

const ABOUT = `
Needs etcd and kube-apiserver on the PATH. Each system's first turn warms it up, and is left out.
  kubernetes  32 clients create ConfigMaps of 1 kB, and one lists them in pages of 500. Use etcd 3.5.13 or newer: with an
              older one Kubernetes may not list from its cache, as it does with Destiny.
  watches     each watch has its own key; the delay runs from the start of a put to its event at the same endpoint
  reads       64 callers on one connection of node:http2 read a key each, linearizably
  range       one call reads values of 100 kB from a new cluster of dqpbft, once; the memory is the gateway's peak resident size`;

const LOADS = ["kubernetes", "watches", "reads", "range"];

interface Options extends Pick<WorkloadRecord, "configMaps" | "megabytes" | "seconds" | "rate"> {
  readonly rounds: number;
  readonly loads: readonly string[];
  readonly systems: readonly (keyof typeof ARRANGEMENTS | "etcd")[];
  readonly against?: readonly string[];
  readonly out?: string;
}

interface Store extends Endpoint {
  readonly cluster: BenchCluster | EtcdCluster;
}

const command = new Command("npm run bench -- workloads")
  .description("compare with etcd under Kubernetes, many watches and reads, and measure a long range")
  .option("--rounds <n>", "turns of each system under each load", whole(1, 100), 3)
  .option("--config-maps <n>", "ConfigMaps of each turn of Kubernetes", whole(1, 100_000), 2_000)
  .option("--seconds <n>", "time of each turn of the watches and reads", decimal(0.1, 3_600), 5)
  .option("--megabytes <n>", "size of the range", whole(1, 2_000), 500)
  .option("--rate <n>", "puts a second beside the watches", whole(1, 10_000), 200)
  .addOption(namesOption("loads", LOADS))
  .addOption(namesOption("systems", [...Object.keys(ARRANGEMENTS), "etcd"], ["dqpbft", "destiny", "etcd"]))
  .addOption(againstOption())
  .option("--out <file>", "write the record as JSON, after every turn")
  .addHelpText("after", ABOUT)
  .action((options: Options) => new WorkloadRun(options).run());

class WorkloadRun {
  readonly #options: Options;
  readonly #record: WorkloadRecord;

  constructor(options: Options) {
    const { configMaps, megabytes, seconds, rate, loads, systems } = options;
    const programs = [`Destiny ${measuredCommit()}`, `Node ${process.version}`];
    if (systems.includes("etcd")) programs.push(`etcd ${etcdVersion()}`);
    if (loads.includes("kubernetes")) programs.push(`Kubernetes ${kubernetesVersion()}`);
    const conditions = `${programs.join(", ")} on ${availableParallelism()} cores (${cpus()[0]?.model}).`;
    this.#options = options;
    this.#record = { conditions, configMaps, megabytes, seconds, rate, turns: [] };
  }

  async run(): Promise<void> {
    const { loads, megabytes } = this.#options;
    if (loads.some((load) => load !== "range")) await this.#compare();
    if (loads.includes("range")) {
      const cluster = await BenchCluster.start(ARRANGEMENTS.dqpbft);
      this.#keep("dqpbft", 1, await rangeTurn(cluster, megabytes));
      cluster.stop();
    }
    const costs = this.#record.turns.flatMap(({ system, eventCpu, readCpu }) => [
      { load: "watches", system, micros: eventCpu },
      { load: "reads", system, micros: readCpu },
    ]);
    printLine(`${this.#record.conditions}\n\n${formatTable(...workloadTable(this.#record))}\n`);
    if (this.#options.against) printCosts(costs);
  }

  async #compare(): Promise<void> {
    const { loads, configMaps, seconds, rate } = this.#options;
    const stores = await startStores(this.#options);
    if (loads.includes("kubernetes")) {
      const servers = new Map<string, ApiServer>();
      for (const [name, { cluster, url }] of stores)
        servers.set(name, await ApiServer.start(cluster.folder, [`--etcd-servers=${url}`]));
      await this.#takeTurns(servers, (server) => kubernetesTurn(server, configMaps));
      for (const server of servers.values()) server.stop();
    }
    if (loads.includes("watches")) await this.#takeTurns(stores, (store) => watchTurn(store, seconds, rate));
    if (loads.includes("reads")) await this.#takeTurns(stores, (store) => readTurn(store, seconds));
    for (const { cluster } of stores.values()) cluster.stop();
  }

  async #takeTurns<T>(systems: Map<string, T>, turn: (system: T) => Promise<WorkloadFigures>): Promise<void> {
    await takeTurns(systems, 1, turn);
    await takeTurns(systems, this.#options.rounds, async (system, name, round) =>
      this.#keep(name, round, await turn(system)),
    );
  }

  #keep(system: string, round: number, exact: WorkloadFigures): void {
    const figures: WorkloadFigures = Object.fromEntries(
      Object.entries(exact).map(([name, value]) => [name, rounded(value)]),
    );
    this.#record.turns.push({ system, round, ...figures });
    note(`round ${round}, ${system}: ${JSON.stringify(figures)}`);
    const { out } = this.#options;
    if (out !== undefined) writeFileSync(out, `${JSON.stringify(this.#record, null, 2)}\n`);
  }
}

async function startStores({ systems, against }: Options): Promise<Map<string, Store>> {
  const builds = await findBuilds(against);
  const stores = new Map<string, Store>();
  for (const system of systems)
    for (const [name, checkout] of inEachBuild(system, system === "etcd" ? new Map() : builds))
      stores.set(name, await startStore(system, checkout));
  return stores;
}

async function startStore(name: Options["systems"][number], checkout?: string): Promise<Store> {
  if (name === "etcd")
    return EtcdCluster.start().then((cluster) => ({ cluster, url: cluster.leader, pids: cluster.pids }));
  const cluster = await BenchCluster.start({ ...ARRANGEMENTS[name], checkout });
  const { etcdUrl, pid } = await cluster.standaloneGateway();
  return { cluster, url: etcdUrl, pids: [...cluster.serverPids, pid] };
}

await runToEnd(command);
