// Starts the process that runs cases, and ends it when a call takes too much processor time or memory.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Case, Family } from "./case.ts";
import { CHILD_FILE, FOLDER } from "./child-file.ts";
import type { Requests } from "./child-main.ts";
import type { Cost, Measured } from "./subject.ts";

const NODE_OPTIONS = ["--max-semi-space-size=64", "--no-allocation-site-pretenuring", "--expose-gc"];
const LOADING_MAX: Cost = { millis: 60_000, megabytes: 2_000 };
/** What a request may use under any bound, because the walk through the realm is a request too. */
const REQUEST_MIN: Cost = { millis: 4_000, megabytes: 600 };
const running = new Set<ChildProcess>();

process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** What a process has used, with its ended children. */
function usageOf(pid: number | undefined): Cost {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ")
    .map(Number);
  const resident = /VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0;
  return {
    millis: 10 * fields.slice(11, 15).reduce((sum, ticks) => sum + ticks),
    megabytes: Number(resident) * 1024e-6,
  };
}

/** The processor time of this process and all its children. */
export function processorSeconds(): number {
  return [process, ...running].reduce((sum, { pid }) => sum + usageOf(pid).millis / 1000, 0);
}

/** Where cases run, and what a call may cost there. */
export interface Target {
  readonly checkout: string;
  readonly bound: Cost;
}

/** A request during which the process has ended, with the size of its operands. */
type Ended = Measured & { readonly size: number };
type Answer<Name extends keyof Requests> = Promise<ReturnType<Requests[Name]> | Ended>;

/** A child process, which is started again after it has ended. */
export class WatchedChild {
  readonly #target: Target;
  #child: ChildProcess | undefined;
  #program: Parameters<Requests["load"]> = ["syntax", []];
  #isLoaded = false;
  #lastErrors = "";

  constructor(target: Target) {
    this.#target = target;
  }

  /** Sets the cases to which later requests refer by index. */
  use(family: Family, cases: readonly Case[]): this {
    this.#program = [family, cases];
    this.#isLoaded = false;
    return this;
  }

  async ask<Name extends keyof Requests>(name: Name, ...args: Parameters<Requests[Name]>): Answer<Name> {
    if (this.#child !== undefined && usageOf(this.#child.pid).megabytes > 1_000) await this.stop();
    if (!this.#isLoaded && (await this.#send(["load", ...this.#program], LOADING_MAX)) !== null)
      throw new Error(`the process for the cases has not started:\n${this.#lastErrors}`);
    this.#isLoaded = true;
    const { millis, megabytes } = this.#target.bound;
    return this.#send([name, ...args], {
      millis: Math.max(4 * millis, REQUEST_MIN.millis),
      megabytes: Math.max(2 * megabytes + 200, REQUEST_MIN.megabytes),
    }) as Answer<Name>;
  }

  async stop(): Promise<void> {
    if (this.#child?.kill("SIGKILL")) await once(this.#child, "exit");
  }

  #start(): ChildProcess {
    const child = fork(CHILD_FILE, [this.#target.checkout], {
      execArgv: NODE_OPTIONS,
      env: { DESTINY_CODE_CACHE: FOLDER, ...process.env },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    child.stderr?.on("data", (chunk: Buffer) => {
      this.#lastErrors = chunk.subarray(-2_000).toString();
    });
    running.add(child);
    return child.on("exit", () => {
      running.delete(child);
      this.#child = undefined;
      this.#isLoaded = false;
    });
  }

  #send(request: unknown[], most: Cost): Promise<unknown> {
    this.#child ??= this.#start();
    const child = this.#child;
    let start: Cost | undefined;
    let used: Ended = { millis: 0, megabytes: 0, size: 0, end: "crashed" };
    const watchdog = setInterval(() => {
      if (child.killed) return;
      const now = usageOf(child.pid);
      start ??= now;
      used = {
        ...used,
        millis: now.millis - start.millis,
        megabytes: Math.max(used.megabytes, now.megabytes - start.megabytes),
      };
      if (used.millis > most.millis || used.megabytes > most.megabytes) child.kill("SIGKILL");
    }, 50);
    let onExit = (): void => undefined;
    return new Promise((resolve, reject) => {
      onExit = () => resolve(child.killed ? { ...used, end: "was stopped" } : used);
      child
        .on("exit", onExit)
        .on("message", ({ size, answer, failure }: { size?: number; answer?: unknown; failure?: string }) => {
          if (child.killed) return;
          if (failure !== undefined) reject(new Error(failure));
          else if (size === undefined) resolve(answer);
          else {
            start = undefined;
            used = { ...used, size, megabytes: 0 };
          }
        });
      child.send(request, () => undefined);
    }).finally(() => {
      clearInterval(watchdog);
      child.off("exit", onExit).removeAllListeners("message");
    });
  }
}
