import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { clientSeeds, seedsAt } from "@destiny/cli/client/client-seeds";
import { Failure } from "@destiny/cli/output/failure";
import type { LocalWan } from "@destiny/cli/wan/local-wan";
import { type ClusterDescription, clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { toHex } from "@destiny/core/wire/hex";
import { forkNode } from "@destiny/system/process/start-node";
import type { FromGenerator, GeneratorPlan, LoadSample, ToGenerator } from "./protocol.ts";

/** Describes a load: how many clients send which commands. */
export interface LoadPlan {
  readonly cluster: ClusterDescription;
  /** The name from which the clients' keys are derived. Only one load at a time may use a name. */
  readonly name: string;
  /** In place of those keys: the one key of all clients. */
  readonly seed?: Uint8Array | undefined;
  readonly clients: number;
  /** The number of processes among which the clients are divided. */
  readonly generators: number;
  readonly bundle: number;
  readonly payloadBytes: number;
  readonly keys: number;
  /** Options of Node for the generator processes. */
  readonly runtimeOptions?: readonly string[] | undefined;
  /**
   * Spreads the clients over the regions of this network. Each client stays with the coordinator that it
   * would choose there.
   */
  readonly wan?: LocalWan | undefined;
}

/** How long a client waits for one request before it counts an error. */
const DEADLINE_MILLIS = 30_000;
/** How long a generator may take to stop after it was asked to. */
const STOP_MILLIS: number = DEADLINE_MILLIS + 5_000;

/**
 * Runs a load in separate generator processes, so that the clients and the measuring process do not slow each
 * other down.
 */
export class LoadRun {
  readonly #children: readonly ChildProcess[];
  readonly #failed: Promise<never>;
  #give: (reason: unknown) => void = () => undefined;
  #onSample: (sample: LoadSample) => void = () => undefined;

  private constructor(children: readonly ChildProcess[]) {
    this.#children = children;
    const given = new Promise<never>((_, reject) => {
      this.#give = reject;
    });
    this.#failed = Promise.race([given, ...children.map((child) => this.#watch(child))]);
    this.#failed.catch(() => undefined);
    process.on("exit", this.#kill);
  }

  /**
   * Starts the generators and connects their clients. If a generator fails or the signal aborts, ends all
   * generators and rejects.
   */
  static async open(plan: LoadPlan, signal: AbortSignal): Promise<LoadRun> {
    const plans = generatorPlans(plan);
    signal.throwIfAborted();
    const run = new LoadRun(plans.map(() => launch(plan.runtimeOptions)));
    const give = (): void => run.#give(signal.reason);
    signal.addEventListener("abort", give, { once: true });
    try {
      const connected = run.#all("connected");
      for (const [index, each] of plans.entries()) run.#tell(index, { type: "plan", plan: each });
      await run.#orFailure(connected);
      return run;
    } catch (error) {
      await run.abandon();
      throw error;
    } finally {
      signal.removeEventListener("abort", give);
    }
  }

  /** Starts the load. The promise never resolves, and rejects if a generator is lost. */
  go(onSample: (sample: LoadSample) => void): Promise<never> {
    this.#onSample = onSample;
    for (const index of this.#children.keys()) this.#tell(index, { type: "go" });
    return this.#failed;
  }

  /**
   * Stops sending, and waits for the requests in flight. Returns the number of messages that no correct
   * replica would send.
   */
  async stop(): Promise<number> {
    const done = this.#all("done");
    const exits = this.#children.map((child) => once(child, "exit"));
    for (const index of this.#children.keys()) this.#tell(index, { type: "stop" });
    const late = setTimeout(this.#kill, STOP_MILLIS);
    try {
      const messages = await this.#orFailure(done);
      await Promise.all(exits);
      return messages.reduce((sum, message) => sum + (message.type === "done" ? message.misbehaviour : 0), 0);
    } finally {
      clearTimeout(late);
      process.off("exit", this.#kill);
    }
  }

  /** Ends the generators at once. */
  async abandon(): Promise<void> {
    const alive = this.#children.filter(
      ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
    );
    const exits = alive.map((child) => once(child, "exit"));
    this.#kill();
    await Promise.all(exits);
    process.off("exit", this.#kill);
  }

  readonly #kill = (): void => {
    for (const child of this.#children) child.kill("SIGKILL");
  };

  #tell(index: number, message: ToGenerator): void {
    const child = this.#children[index];
    if (child?.connected) child.send(message);
  }

  #orFailure<T>(promise: Promise<T>): Promise<T> {
    return Promise.race([promise, this.#failed]);
  }

  #all(type: FromGenerator["type"]): Promise<FromGenerator[]> {
    return Promise.all(this.#children.map((child) => next(child, type)));
  }

  #watch(child: ChildProcess): Promise<never> {
    let finished = false;
    return new Promise((_, reject) => {
      child.on("message", (message: FromGenerator) => {
        if (message.type === "sample") this.#onSample(message.sample);
        else if (message.type === "failed") reject(new Failure(`the load failed: ${message.message}`));
        else if (message.type === "done") finished = true;
      });
      child.once("error", (error) => reject(new Failure(`the load generator: ${error.message}`)));
      child.once("exit", (code, signal) => {
        if (!finished) reject(new Failure(`the load generator ended (${signal ?? `status ${code}`})`));
      });
    });
  }
}

function next(child: ChildProcess, type: FromGenerator["type"]): Promise<FromGenerator> {
  return new Promise((resolve) => {
    const take = (message: FromGenerator): void => {
      if (message.type !== type) return;
      child.off("message", take);
      resolve(message);
    };
    child.on("message", take);
  });
}

function generatorPlans(plan: LoadPlan): GeneratorPlan[] {
  const { name, clients, bundle, payloadBytes, keys, wan } = plan;
  const { n } = plan.cluster.faults;
  const regions = wan?.placement.clientRegions(clients) ?? [];
  const seeds =
    wan === undefined
      ? clientSeeds(name, clients, n)
      : seedsAt(
          name,
          regions.map((region) => wan.placement.coordinatorOf(region, n)),
          n,
        );
  const blocks = Math.min(plan.generators, clients);
  const cluster = clusterDescriptionToJson(plan.cluster);
  return Array.from({ length: blocks }, (_, index) => ({
    cluster,
    // Each generator gets consecutive clients, so that it has clients at all coordinators.
    seeds: blockOf(seeds, index, blocks).map((own) => toHex(plan.seed ?? own)),
    sharesKey: plan.seed !== undefined,
    bundle,
    payloadBytes,
    keys,
    deadlineMillis: DEADLINE_MILLIS,
    wan: wan && {
      relayPort: wan.port,
      isLimited: wan.placement.mbit !== undefined,
      regions: blockOf(regions, index, blocks),
    },
  }));
}

function blockOf<T>(list: readonly T[], index: number, blocks: number): T[] {
  const start = Math.floor((list.length * index) / blocks);
  return list.slice(start, Math.floor((list.length * (index + 1)) / blocks));
}

function launch(runtimeOptions: readonly string[] | undefined): ChildProcess {
  const entry = fileURLToPath(new URL("../../dist/load/generator-main.js", import.meta.url));
  const stdio = ["ignore", "ignore", "inherit", "ipc"] as const;
  return forkNode(entry, [], {
    execArgv: [...(runtimeOptions ?? [])],
    serialization: "advanced",
    stdio: [...stdio],
  });
}
