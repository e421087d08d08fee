import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, renameSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Countdown } from "@destiny/crypto/time/running-time";
import { lastLineOf } from "./last-line.ts";

const RUNTIME_OPTIONS: readonly string[] = [
  // Batches die young, and the default of 16 MiB has them copied before they do.
  "--max-semi-space-size=64",
  // V8 counts short-lived buffers against this limit. With the default it marks the whole heap several times a second under load.
  "--initial-old-space-size=256",
];

/** Name of the file in a replica's folder that its process logs to. */
export const LOG_FILE = "replica.log";

/** A longer log is set aside, as one old one, when the replica starts. */
const LOG_BYTES_MAX = 67_108_864;
/** How often it is said that a replica has not started yet. */
const REMIND_SECONDS = 30;
/** From the polite signal to the other one. */
const GRACE_MILLIS = 10_000;

/** How a process ended: by itself with a code, or by a signal. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** What it said of the cause, to us or in its log; empty if nothing. */
  readonly reason: string;
}

/** A replica did not start. The message says which, why, and where its log is. */
class ReplicaStartError extends Error {
  override readonly name = "ReplicaStartError";
  /** Whether it is the operator's to mend: a port in use, a file that is not right. */
  readonly configuration: boolean;

  constructor(message: string, configuration: boolean) {
    super(message);
    this.configuration = configuration;
  }
}

/** What a replica's process needs. */
export interface ReplicaProcessOptions {
  readonly id: ReplicaId;
  /** The replica's folder, absolute. */
  readonly directory: string;
  /** Options of the runtime, before the program's. */
  readonly runtimeOptions?: readonly string[] | undefined;
  /** The program; one that runs `service`, or what the folder remembers, if absent. */
  readonly program?: string | undefined;
  /** A module whose service to run, or a program that runs a replica itself (see `process/load-service.ts`). */
  readonly service?: string | undefined;
  /** Whether a replay of the log may differ from the recorded results. */
  readonly acceptsChangedResults?: boolean | undefined;
  /** Told every half minute while it has not started: a busy machine may take long, and is waited for. */
  readonly onSlow?: ((id: ReplicaId, seconds: number) => void) | undefined;
}

/**
 * One replica in a process of its own, which starts its trusted signer itself. It is the leader of its own process group,
 * so that a Ctrl-C meant for us does not end it and its signer in no order; and it ends when we do, by its standard input.
 */
export class ReplicaProcess {
  readonly id: ReplicaId;
  readonly logPath: string;
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;
  #running = true;
  #reason = "";

  private constructor(options: ReplicaProcessOptions) {
    this.id = options.id;
    this.logPath = join(options.directory, LOG_FILE);
    this.#child = launch(options, this.logPath);
    this.#child.on("message", ({ reason }: { readonly reason: string }) => {
      this.#reason = reason;
    });
    // Not "exit", which may come before its last words.
    this.exited = once(this.#child, "close").then(
      ([code, signal]) => this.#onExit(code as number | null, signal as NodeJS.Signals | null),
      (error: Error) => this.#onExit(null, null, error.message),
    );
    process.on("exit", this.#killGroup);
  }

  /** Resolves when the replica serves; rejects with {@link ReplicaStartError} when it ends before. */
  static async start(options: ReplicaProcessOptions, signal?: AbortSignal): Promise<ReplicaProcess> {
    const started = new ReplicaProcess(options);
    try {
      await started.#ready(options.onSlow, signal);
    } catch (error) {
      started.#killGroup();
      await started.exited;
      throw error;
    }
    return started;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Lets it and its signer stand still, with their connections open, until {@link resume}. */
  freeze(): void {
    this.#signalGroup("SIGSTOP");
  }

  resume(): void {
    this.#signalGroup("SIGCONT");
  }

  /** Asks it to stop; ends it if it has not after ten seconds. */
  async stop(): Promise<Exit> {
    this.resume(); // Whoever stands still does not hear it.
    if (this.#running) this.#child.kill("SIGTERM");
    const late = new Countdown(GRACE_MILLIS, () => this.#killGroup());
    const exit = await this.exited;
    late.stop();
    return exit;
  }

  /** Ends it on the spot, as a power failure would. */
  async kill(): Promise<Exit> {
    this.#killGroup();
    return this.exited;
  }

  #onExit(code: number | null, signal: NodeJS.Signals | null, reason: string = this.#reason): Exit {
    this.#running = false;
    process.off("exit", this.#killGroup);
    // A process that a defect of the program or of the system ended has written down at most.
    const isSilent = reason === "" && code !== null && code !== 0;
    return { code, signal, reason: isSilent ? lastLineOf(this.logPath) : reason };
  }

  readonly #killGroup = (): void => this.#signalGroup("SIGKILL");

  #signalGroup(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    try {
      process.kill(-pid, signal);
    } catch {
      // The whole group has ended.
    }
  }

  /** A process that serves says so in its first line of standard output. */
  async #ready(onSlow: ReplicaProcessOptions["onSlow"], signal: AbortSignal | undefined): Promise<void> {
    const { stdout } = this.#child;
    if (stdout === null) return;
    const waiting = new AbortController();
    const either = signal === undefined ? waiting.signal : AbortSignal.any([waiting.signal, signal]);
    const spoke = once(createInterface({ input: stdout }), "line", { signal: either });
    let seconds = 0;
    const reminder = setInterval(() => {
      seconds += REMIND_SECONDS;
      onSlow?.(this.id, seconds);
    }, REMIND_SECONDS * 1_000);
    const end = await Promise.race([spoke, this.exited])
      .catch((error: unknown) => {
        throw signal?.reason ?? error;
      })
      .finally(() => {
        clearInterval(reminder);
        waiting.abort();
        spoke.catch(() => undefined);
      });
    if (Array.isArray(end)) return;
    throw new ReplicaStartError(
      `replica ${this.id} did not start: ${end.reason || describeExit(end)} (log: ${this.logPath})`,
      end.code === 2,
    );
  }
}

/** An exit in words. */
export function describeExit({ code, signal, reason }: Exit): string {
  const cause = reason === "" ? "" : `: ${reason}`;
  if (signal !== null) return `ended by ${signal}${cause}`;
  return code === null ? `could not be run${cause}` : `ended with status ${code}${cause}`;
}

function launch(options: ReplicaProcessOptions, logPath: string): ChildProcess {
  const { directory, runtimeOptions = [], program = entryPath(), service } = options;
  setAside(logPath);
  const log = openSync(logPath, "a", 0o600);
  try {
    const args = [...RUNTIME_OPTIONS, ...runtimeOptions, program, "--config", directory, "--exit-with-stdin"];
    if (service !== undefined) args.push("--program", resolve(service));
    if (options.acceptsChangedResults === true) args.push("--accept-changed-results");
    const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", log, "ipc"], detached: true });
    child.stdin?.on("error", () => undefined); // It ended; `exited` tells.
    return child;
  } finally {
    closeSync(log);
  }
}

function setAside(logPath: string): void {
  const size = statSync(logPath, { throwIfNoEntry: false })?.size ?? 0;
  if (size > LOG_BYTES_MAX) renameSync(logPath, `${logPath}.1`);
}

/** The program that one replica is, as compiled: sources, which tests run from, are nothing that Node could start. */
export function entryPath(): string {
  const compiled = import.meta.url.endsWith(".ts") ? "../../dist/process/main.js" : "../process/main.js";
  return fileURLToPath(new URL(compiled, import.meta.url));
}
