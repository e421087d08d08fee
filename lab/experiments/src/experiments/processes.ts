import type { ChildProcess } from "node:child_process";
import { forkNode } from "@destiny/system/process/start-node";
import type { RunResult } from "../run/run-result.ts";
import type { Scenario } from "../run/scenario.ts";
import { continues } from "../run/steps.ts";
import { HEAP_MEBIBYTES_MAX } from "./memory.ts";

/** What a process that runs scenarios is sent: one, and the next after its outcome. */
export interface ToWorker {
  readonly scenario: Scenario;
}

/** What it answers. */
export type FromWorker =
  | { readonly type: "progress" /** Of the run's virtual time, 0 to 1. */; readonly share: number }
  | { readonly type: "outcome"; readonly outcome: RunResult }
  | { readonly type: "failed"; readonly message: string };

/** Runs a scenario, and tells the share of its virtual time that is over. */
export type RunScenario = (scenario: Scenario, onProgress: (share: number) => void) => Promise<RunResult>;

/** A process whose memory has grown beyond this size only continues its run. */
const KEPT_BYTES_MAX = 2 * 1_073_741_824;
/**
 * A run with more replicas gets a process that has run only its protocol. V8 compiles slower code once it has
 * seen several protocols, which costs a long run more than the few seconds of a new process.
 */
const SHARED_REPLICAS_MAX = 32;

/** Every processor has a run of its own, so helper threads gain nothing. */
const RUNTIME_OPTIONS = [
  "--single-threaded-gc",
  "--max-semi-space-size=128",
  "--initial-old-space-size=1000",
  `--max-old-space-size=${HEAP_MEBIBYTES_MAX}`,
  // Otherwise V8 marks the whole heap after each 64 MiB of buffers. Other versions may not know the option.
  ...(process.versions.node.startsWith("26.")
    ? ["--external-memory-accounted-in-global-limit", "--no-incremental-marking"]
    : []),
];

/** A process that has finished a scenario. */
interface Idle {
  readonly worker: ChildProcess;
  readonly last: Scenario;
  readonly isLarge: boolean;
}

/** Processes that run scenarios, made when wanted and used again. */
export class Processes {
  readonly #entry: URL;
  readonly #all = new Set<ChildProcess>();
  #idle: Idle[] = [];
  /** The protocol that a process has run, unless it has run several. */
  readonly #protocols = new WeakMap<ChildProcess, string>();
  readonly #close = (): void => this.close();

  /** `entry` is the module that a process runs. */
  constructor(entry: URL = new URL("../../dist/experiments/worker-main.js", import.meta.url)) {
    this.#entry = entry;
    process.on("exit", this.#close);
  }

  /** Runs it in a process of its own while it lasts. Rejects if the run throws, or the process ends. */
  readonly run: RunScenario = (scenario, onProgress) => {
    const worker = this.#take(({ last }) => continues(scenario, last)) ?? this.#workerFor(scenario);
    return new Promise<RunResult>((resolve, reject) => {
      const onExit = (code: number | null, signal: string | null): void =>
        reject(endedError(scenario, signal ?? `status ${code}`));
      const onMessage = (message: FromWorker): void => {
        if (message.type === "progress") return onProgress(message.share);
        worker.off("exit", onExit).off("message", onMessage);
        if (message.type === "failed") {
          this.#end(worker);
          return reject(new Error(message.message));
        }
        const isLarge = message.outcome.wall.residentBytes > KEPT_BYTES_MAX;
        this.#idle.push({ worker, last: scenario, isLarge });
        resolve(message.outcome);
      };
      worker.on("exit", onExit).on("message", onMessage);
      const message: ToWorker = { scenario };
      worker.send(message);
    });
  };

  /** Ends all of them; what they are at is lost. */
  close(): void {
    for (const worker of [...this.#all]) this.#end(worker);
    process.off("exit", this.#close);
  }

  #take(isWanted: (idle: Idle) => boolean): ChildProcess | undefined {
    const found = this.#idle.find(isWanted);
    this.#idle = this.#idle.filter((idle) => idle !== found);
    return found?.worker;
  }

  #workerFor({ protocol, replicas }: Scenario): ChildProcess {
    for (const { worker, isLarge } of this.#idle) if (isLarge) this.#end(worker);
    const same = this.#take(({ worker }) => this.#protocols.get(worker) === protocol);
    if (same !== undefined) return same;
    const other = this.#take(() => true);
    if (other !== undefined && replicas <= SHARED_REPLICAS_MAX) {
      this.#protocols.delete(other);
      return other;
    }
    if (other !== undefined) this.#end(other);
    const worker = this.#launch();
    this.#protocols.set(worker, protocol);
    return worker;
  }

  #launch(): ChildProcess {
    const worker = forkNode(this.#entry, [], {
      execArgv: [...process.execArgv, ...RUNTIME_OPTIONS],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    worker.on("exit", () => this.#all.delete(worker));
    this.#all.add(worker);
    return worker;
  }

  #end(worker: ChildProcess): void {
    this.#all.delete(worker);
    this.#take((idle) => idle.worker === worker);
    worker.kill("SIGKILL");
  }
}

/** V8 aborts a process whose heap is full, and the system kills one when the machine's memory is full. */
function endedError({ protocol, replicas }: Scenario, how: string): Error {
  const cause = ["SIGABRT", "SIGKILL"].includes(how)
    ? ", probably for lack of memory; try fewer --jobs, or leave this size out with --replicas"
    : "";
  return new Error(`the process that ran ${protocol} with ${replicas} replicas ended (${how})${cause}`);
}
