import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { type ClusterDescription, parseClusterDescription } from "@destiny/client/cluster-description";
import { planAddresses } from "@destiny/node/configuration/addresses";
import type { HostPort } from "@destiny/node/genesis/genesis";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { familyOf } from "./processes.ts";
import { sumOf } from "./statistics.ts";

/**
 * Which cluster to start. Unless `initOptions` lists its clients it admits anyone, because each client of a load
 * has its own key. All other settings are the defaults of the command line.
 */
export interface ClusterPlan {
  readonly protocol: string;
  readonly replicas: number;
  readonly hasExternalSigners?: boolean | undefined;
  /** Each client's share, such as `16MiB`. It needs embedded signers. */
  readonly share?: string | undefined;
  /** The file of a service, in place of the key-value store. It needs embedded signers. */
  readonly program?: string | undefined;
  /** Further arguments of `destiny init`. They need embedded signers. */
  readonly initOptions?: readonly string[];
  /** The built checkout whose `destiny` makes and runs the cluster; this checkout if absent. */
  readonly checkout?: string | undefined;
  /** Options of Node for the replicas and `destiny gateway`, which run in {@link BenchCluster.folder}. */
  readonly nodeOptions?: readonly string[];
}

/** A running `destiny gateway`. */
interface StandaloneGateway {
  readonly url: string;
  /** Where the gateway serves etcd's API. */
  readonly etcdUrl: string;
  readonly pid: number;
}

const HOST = "127.0.0.1";
/** A replica's four ports, and one for its signer. */
const PORTS_EACH = 5;
const RESTART_MILLIS_MAX = 600_000;

/**
 * A cluster on this machine that is made and run by the commands of the manual. It ends with this process at
 * the latest. `LocalCluster` would start another checkout's replicas with this checkout's options of V8, and a
 * comparison of the two would then hide what those options change.
 */
export class BenchCluster {
  readonly folder: string = mkdtempSync(join(tmpdir(), "destiny-bench-"));
  /** The replicas' process ids, in the order of the replicas. */
  replicaPids: readonly number[] = [];
  /** The process ids of the replicas and of their signers. */
  serverPids: readonly number[] = [];
  /** The process id of `destiny gateway`, once that runs. */
  gatewayPid: number | undefined;
  readonly #nodeOptions: readonly string[] | undefined;
  readonly #program: string;
  readonly #ids: readonly number[];
  readonly #servers: ChildProcess[] = [];
  #replicaFolders: readonly string[] = [];
  #standaloneGateway: Promise<StandaloneGateway> | undefined;

  private constructor({
    checkout = join(import.meta.dirname, "../../.."),
    replicas,
    nodeOptions,
  }: ClusterPlan) {
    this.#nodeOptions = nodeOptions;
    this.#program = resolve(checkout, "packages/cli/dist/main.js");
    this.#ids = Array.from({ length: replicas }, (_, id) => id);
    process.on("exit", this.stop);
  }

  static async start(plan: ClusterPlan): Promise<BenchCluster> {
    const cluster = new BenchCluster(plan);
    try {
      await cluster.#start(plan);
      return cluster;
    } catch (error) {
      cluster.stop();
      throw error;
    }
  }

  get description(): ClusterDescription {
    return parseClusterDescription(this.#readJson("cluster/client.json"));
  }

  /** The URL of replica 0's gateway. */
  get gateway(): string {
    return this.#gatewayOf(0);
  }

  #gatewayOf(id: number): string {
    const settings = this.#readJson(`${this.#replicaFolders[id]}/replica.json`);
    return urlOf((settings as { listen: { http: HostPort } }).listen.http);
  }

  /** `destiny gateway`, which starts at the first call. */
  standaloneGateway(): Promise<StandaloneGateway> {
    this.#standaloneGateway ??= this.#startGateway();
    return this.#standaloneGateway;
  }

  /** Starts a `destiny gateway` that trusts a proxy on this machine. */
  async gatewayForPages(keyFile: string): Promise<{ readonly address: string; readonly pid: number }> {
    const [free] = await planAddresses({ hosts: [HOST], http: "off" });
    const address = `${HOST}:${free?.reached.mesh.port}`;
    const line = `gateway --dir cluster --key ${keyFile} --listen ${address} --trusted-proxy ${HOST}`;
    return { address, pid: await this.#serve(line) };
  }

  /** The status of replica 0. */
  async status(): Promise<StatusReport> {
    return (await (await fetch(`${this.gateway}/status`)).json()) as StatusReport;
  }

  /** The lines of all replicas' metrics. */
  async metrics(): Promise<string[]> {
    return (await Promise.all(this.#ids.map((id) => this.metricsOf(id)))).flat();
  }

  async metricsOf(id: number): Promise<string[]> {
    return (await (await fetch(`${this.#gatewayOf(id)}/metrics`)).text()).split("\n");
  }

  /** Runs a command of `destiny` to its end, and returns the milliseconds of processor time that it has used. */
  async cpuMillisOfCommand(line: string): Promise<number> {
    const args = [
      "-c",
      '"$@" >/dev/null && times',
      "sh",
      process.execPath,
      this.#program,
      ...line.split(" "),
    ];
    const { stdout } = await promisify(execFile)("sh", args, { cwd: this.folder });
    const times = Array.from(
      stdout.matchAll(/(\d+)m([\d.]+)s/g),
      ([, min, s]) => 60 * Number(min) + Number(s),
    );
    return 1_000 * sumOf(times);
  }

  /** Kills the last replica, which then no longer counts among the servers. */
  killLastReplica(): void {
    const family = this.replicaPids.slice(-1).flatMap(familyOf);
    for (const pid of family) kill(pid);
    this.serverPids = this.serverPids.filter((pid) => !family.includes(pid));
  }

  /** Kills all replicas, starts them again, and waits until each is ready. */
  async killAndRestart(): Promise<void> {
    const replicas = this.#servers.filter(({ pid = 0 }) => this.replicaPids.includes(pid));
    for (const pid of this.replicaPids.flatMap(familyOf)) kill(pid);
    await Promise.all(replicas.map((replica) => once(replica, "exit")));
    await this.#startReplicas();
    const end = performance.now() + RESTART_MILLIS_MAX;
    for (const id of this.#ids) {
      while (!(await fetch(`${this.#gatewayOf(id)}/readyz`)).ok) {
        if (performance.now() > end) throw new Error(`replica ${id} is not ready after its restart`);
        await sleep(50);
      }
    }
  }

  /** Kills all servers, and deletes the folder. */
  readonly stop = (): void => {
    process.off("exit", this.stop);
    const running = this.#servers.splice(0).filter((each) => (each.exitCode ?? each.signalCode) === null);
    for (const pid of running.flatMap(({ pid }) => (pid === undefined ? [] : familyOf(pid)))) kill(pid);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
  };

  async #start(plan: ClusterPlan): Promise<void> {
    const { protocol, replicas, hasExternalSigners, share, program, initOptions = [] } = plan;
    const limits = share === undefined ? "" : ` --share ${share}`;
    const service = program === undefined ? [] : ["--program", program];
    // A checkout without this option admits anyone by itself.
    const opens = !initOptions.includes("--clients") && (await this.#run("init --help")).includes("--anyone");
    const admission = opens ? ["--anyone"] : [];
    if (hasExternalSigners) await this.#foundWithSigners(protocol, admission);
    else
      await this.#run(
        `init --protocol ${protocol} --replicas ${replicas} --dir cluster --no-relay-only${limits}`,
        ...service,
        ...admission,
        ...initOptions,
      );
    this.#replicaFolders = this.#ids.map((id) => `${hasExternalSigners ? "" : "cluster/"}replica-${id}`);
    await this.#startReplicas();
  }

  async #startReplicas(): Promise<void> {
    this.replicaPids = await Promise.all(
      this.#replicaFolders.map((folder) => this.#serve(`start --config ${folder}`, this.#nodeOptions)),
    );
    this.serverPids = this.#servers
      .filter(({ signalCode }) => signalCode === null)
      .flatMap(({ pid }) => (pid === undefined ? [] : familyOf(pid)));
  }

  async #startGateway(): Promise<StandaloneGateway> {
    const [free] = await planAddresses({ hosts: [HOST], http: "off" });
    const port = free?.reached.mesh.port ?? 0;
    const address = `${HOST}:${port}`;
    const etcd = `${HOST}:${port + 1}`;
    await this.#run("key new gateway.key");
    const pid = await this.#serve(
      `gateway --dir cluster --key gateway.key --without-token --coordinator 0 --listen ${address} --etcd ${etcd}`,
      this.#nodeOptions,
    );
    this.gatewayPid = pid;
    return { url: `http://${address}`, etcdUrl: `http://${etcd}`, pid };
  }

  /** Founds the cluster from cards as docs/reference/signers.md describes, and starts the signers. */
  async #foundWithSigners(protocol: string, admission: readonly string[]): Promise<void> {
    const [first] = await planAddresses({ hosts: this.#ids.flatMap(() => [HOST, HOST]), http: "off" });
    const admin = (await this.#run("key new admin.key")).trim();
    for (const id of this.#ids) {
      const port = (first?.reached.mesh.port ?? 0) + id * PORTS_EACH;
      await this.#run(`signer new --dir signer-${id} --address ${HOST}:${port + PORTS_EACH - 1}`);
      const keys = `keys --founding --dir replica-${id} --protocol ${protocol} --admin ${admin} --no-relay-only`;
      await this.#run(`${keys} --host ${HOST} --base-port ${port} --signer signer-${id}/signer-card.json`);
    }
    await this.#run(
      `assemble ${this.#ids.map((id) => `replica-${id}/member.json`).join(" ")} --dir cluster`,
      ...admission,
    );
    for (const id of this.#ids) {
      await this.#run(`signer bind --dir signer-${id} --genesis cluster/genesis.json`);
      await this.#serve(`signer start --dir signer-${id}`);
      await this.#run(`accept cluster/genesis.json --config replica-${id}`);
    }
  }

  /** Runs a command of `destiny` to its end, and returns its standard output. */
  async #run(line: string, ...more: string[]): Promise<string> {
    const args = [this.#program, ...line.split(" "), ...more];
    return (await promisify(execFile)(process.execPath, args, { cwd: this.folder })).stdout;
  }

  /** Starts a server, waits for its first output, and returns its process id. */
  async #serve(line: string, nodeOptions: readonly string[] = []): Promise<number> {
    const logPath = join(this.folder, `server-${this.#servers.length}.log`);
    const log = openSync(logPath, "w");
    const args = [...nodeOptions, this.#program, ...line.split(" ")];
    const server = spawn(process.execPath, args, { cwd: this.folder, stdio: ["ignore", "pipe", log] });
    closeSync(log);
    this.#servers.push(server);
    const { stdout, pid } = server;
    if (stdout === null || pid === undefined) throw new Error(`destiny ${line} could not be run`);
    const hasStarted = await Promise.race([
      once(stdout, "data").then(() => true),
      once(server, "exit").then(() => false),
    ]);
    if (!hasStarted) throw new Error(`destiny ${line} has ended: ${readFileSync(logPath, "utf8")}`);
    stdout.resume();
    return pid;
  }

  #readJson(path: string): unknown {
    return JSON.parse(readFileSync(join(this.folder, path), "utf8"));
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // A signer may have ended with its replica.
  }
}
