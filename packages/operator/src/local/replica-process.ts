import type { ChildProcess } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { appendFileSync, closeSync, openSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { entryPath, RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import type { ParentMessage } from "@destiny/node/process/parent-channel";
import { reportText, type ServiceReport } from "@destiny/runtime/determinism/output/service-report";
import type { EditAnswer, EditQuestion } from "@destiny/runtime/upgrades/edits/edited-programs";
import { renameDurably } from "@destiny/system/files/replace-file";
import { spawnNode } from "@destiny/system/process/start-node";
import { Countdown } from "@destiny/system/time/running-time";
import { lastLineOf, PROGRAM_PRINTED } from "./last-line.ts";

/** Name of the file in a replica's folder that its process logs to. */
export const LOG_FILE = "replica.log";

/** A log above this size is rotated when the replica starts. One old log is kept. */
const LOG_BYTES_MAX = 67_108_864;
/** Interval between reports that a replica has not started yet. */
const REMIND_SECONDS = 30;
/** Time from SIGTERM to SIGKILL. */
const GRACE_MILLIS = 10_000;

/**
 * The line that a replica writes to standard output for scripts. It may follow a program's unfinished line.
 */
const READY_LINE = /\{"event":"ready","replica":\w+,"pid":\d+,.*\}$/;

/** How a process ended: by itself with a code, or by a signal. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The cause that the process reported over IPC or in its log; empty if there is none. */
  readonly reason: string;
}

/** A replica did not start. The message says which, why, and where its log is. */
class ReplicaStartError extends Error {
  override readonly name = "ReplicaStartError";
  /** Whether the cause is a configuration error, such as a port in use or an invalid file. */
  readonly configuration: boolean;

  constructor(message: string, configuration: boolean) {
    super(message);
    this.configuration = configuration;
  }
}

/** Options for starting a replica's process. */
export interface ReplicaProcessOptions {
  /** The number by which messages name the replica. */
  readonly id: ReplicaId;
  /** The replica's folder, absolute. */
  readonly directory: string;
  /** Options for Node, placed before the program on the command line. */
  readonly runtimeOptions?: readonly string[] | undefined;
  /**
   * The program to run. The default program runs `service`, or else the service recorded in the replica's
   * folder.
   */
  readonly program?: string | undefined;
  /**
   * A module whose service to run, or a program that runs a replica itself (`runtime/loading/load-service.ts`).
   */
  readonly service?: string | undefined;
  /** Whether a replay of the log may differ from the recorded results. */
  readonly acceptsChangedResults?: boolean | undefined;
  /** Whether the author may edit the version in force. */
  readonly isDevelopment?: boolean | undefined;
  /** Under `--watch`: the file from which the service and its edits are loaded. */
  readonly editsFile?: string | undefined;
  /** The port of the relay through which replicas dial each other under `--wan`. */
  readonly wanRelayPort?: number | undefined;
  /**
   * Called every 30 seconds while the replica is starting. Startup has no timeout, because a busy machine may
   * be slow.
   */
  readonly onSlow?: ((id: ReplicaId, seconds: number) => void) | undefined;
  /** Called as soon as the process exists, before the replica serves. */
  readonly onSpawn?: ((spawned: ReplicaProcess) => void) | undefined;
  /** Called with what the replica's service has printed or thrown. */
  readonly onReport?: ((report: ServiceReport, pid: number) => void) | undefined;
  /** Called with the name of a function that has run for three seconds, and then once a minute. */
  readonly onStuck?: ((name: string) => void) | undefined;
}

/**
 * A replica running as a child process. The child leads its own process group, so that a Ctrl-C for this
 * process does not reach the replica. The child exits when its standard input closes, and thus when this
 * process ends.
 */
export class ReplicaProcess {
  /** The member number, which differs from the position only after a member has been removed. */
  readonly id: ReplicaId;
  readonly directory: string;
  readonly logPath: string;
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;
  readonly #events = new EventEmitter();
  #isRunning = true;
  #failureReason = "";

  private constructor(options: ReplicaProcessOptions) {
    this.id = options.id;
    this.directory = options.directory;
    this.logPath = join(options.directory, LOG_FILE);
    this.#child = launch(options, this.logPath);
    this.#child.on("message", (message: ParentMessage | null) => {
      if (message?.ready === true) this.#events.emit("ready");
      if (message?.edit !== undefined) this.#events.emit(message.edit.digest, message.edit);
      if (typeof message?.stuck === "string") options.onStuck?.(reportText(message.stuck));
      if (typeof message?.reason === "string") this.#failureReason = message.reason;
      if (typeof message?.report?.subject === "string") options.onReport?.(message.report, this.pid);
    });
    const { stdout } = this.#child;
    if (stdout) createInterface({ input: stdout }).on("line", (line) => this.#onLine(line, options));
    // Wait for "close", because "exit" may be emitted before the child's last message.
    this.exited = once(this.#child, "close").then(
      ([code, signal]) => this.#onExit(code as number | null, signal as NodeJS.Signals | null),
      (error: Error) => this.#onExit(null, null, error.message),
    );
    // Each running replica has a listener, and Node would warn of a leak above ten.
    process.setMaxListeners(process.getMaxListeners() + 1).on("exit", this.#killGroup);
  }

  /** Resolves when the replica serves; rejects with {@link ReplicaStartError} when it ends before. */
  static async start(options: ReplicaProcessOptions, signal?: AbortSignal): Promise<ReplicaProcess> {
    const started = new ReplicaProcess(options);
    options.onSpawn?.(started);
    try {
      await started.#awaitReady(options.onSlow, signal);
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

  /** Has a replica that was started with `editsFile` load an edit. Rejects when the signal aborts. */
  async loadEdit(edit: EditQuestion, signal: AbortSignal): Promise<EditAnswer> {
    this.#child.send({ edit }, () => undefined);
    const [answer] = await once(this.#events, edit.digest, { signal });
    return answer;
  }

  /** Suspends the replica until {@link resume}. Its connections stay open. */
  freeze(): void {
    this.#signalGroup("SIGSTOP");
  }

  resume(): void {
    this.#signalGroup("SIGCONT");
  }

  /** Sends SIGTERM to the replica, and kills its process group if it has not exited after ten seconds. */
  async stop(): Promise<Exit> {
    this.resume(); // A suspended process cannot handle SIGTERM.
    if (this.#isRunning) this.#child.kill("SIGTERM");
    const late = new Countdown(GRACE_MILLIS, () => this.#killGroup());
    const exit = await this.exited;
    late.stop();
    return exit;
  }

  /** Kills the replica immediately, without any cleanup. */
  async kill(): Promise<Exit> {
    this.#killGroup();
    return this.exited;
  }

  #onExit(code: number | null, signal: NodeJS.Signals | null, reason: string = this.#failureReason): Exit {
    this.#isRunning = false;
    process.off("exit", this.#killGroup).setMaxListeners(process.getMaxListeners() - 1);
    // A process that crashed sends no reason over IPC, but may have written one to its log.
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

  /** Passes on what the program prints outside the service's functions, for example while it is loaded. */
  #onLine(line: string, { onReport }: ReplicaProcessOptions): void {
    const printed = line.replace(READY_LINE, "");
    // A replica that has replaced its process sends no message when it serves.
    if (printed !== line) this.#events.emit("ready");
    if (printed === "") return;
    const output = reportText(printed);
    onReport?.({ subject: "the program", output }, this.pid);
    const record = { level: "info", time: new Date(), replica: this.id, part: "service", output };
    try {
      appendFileSync(this.logPath, `${JSON.stringify({ ...record, msg: PROGRAM_PRINTED })}\n`);
    } catch {
      // The replica also drops lines that its disk refuses.
    }
  }

  async #awaitReady(onSlow: ReplicaProcessOptions["onSlow"], signal: AbortSignal | undefined): Promise<void> {
    const waiting = new AbortController();
    const either = signal === undefined ? waiting.signal : AbortSignal.any([waiting.signal, signal]);
    const ready = once(this.#events, "ready", { signal: either });
    let seconds = 0;
    const reminder = setInterval(() => {
      seconds += REMIND_SECONDS;
      onSlow?.(this.id, seconds);
    }, REMIND_SECONDS * 1_000);
    const end = await Promise.race([ready, this.exited])
      .catch((error: unknown) => {
        throw signal?.reason ?? error;
      })
      .finally(() => {
        clearInterval(reminder);
        waiting.abort();
        ready.catch(() => undefined);
      });
    if (Array.isArray(end)) return;
    throw new ReplicaStartError(
      `replica ${this.id} did not start: ${end.reason || describeExit(end)} (log: ${this.logPath})`,
      end.code === 2,
    );
  }
}

/** Describes how a process has ended, for a message. */
export function describeExit({ code, signal, reason }: Exit): string {
  const cause = reason === "" ? "" : `: ${reason}`;
  if (signal !== null) return `ended by ${signal}${cause}`;
  return code === null ? `could not be run${cause}` : `ended with status ${code}${cause}`;
}

function launch(options: ReplicaProcessOptions, logPath: string): ChildProcess {
  const { directory, runtimeOptions = [], program = entryPath(), service } = options;
  rotateLog(logPath);
  const log = openSync(logPath, "a", 0o600);
  try {
    const args = [...RUNTIME_OPTIONS, ...runtimeOptions, program, "--config", directory, "--exit-with-stdin"];
    // NODE_OPTIONS cannot hold this option.
    args.unshift(...process.execArgv.filter((option) => /^--stack.size=/.test(option)));
    if (service !== undefined) args.push("--program", resolve(service));
    if (options.acceptsChangedResults === true) args.push("--accept-changed-results");
    if (options.isDevelopment === true) args.push("--development");
    if (options.editsFile !== undefined) args.push("--edits", options.editsFile);
    if (options.wanRelayPort !== undefined) args.push("--wan-relay", String(options.wanRelayPort));
    const child = spawnNode(args, { stdio: ["pipe", "pipe", log, "ipc"], detached: true });
    child.stdin?.on("error", () => undefined); // `exited` reports the exit of the child.
    return child;
  } finally {
    closeSync(log);
  }
}

function rotateLog(logPath: string): void {
  const size = statSync(logPath, { throwIfNoEntry: false })?.size ?? 0;
  if (size > LOG_BYTES_MAX) renameDurably(logPath, `${logPath}.1`);
}
