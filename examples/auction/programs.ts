// Runs the command `destiny`, which npm puts on the PATH, and the other programs of the story.
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";

/** The programs that run in one folder. */
export class Programs {
  readonly folder: string;
  readonly #running = new Map<ChildProcess, Promise<number | null>>();
  #isStopping = false;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Runs `destiny` to its end, and returns what it printed. Rejects unless the exit status is `expected`. */
  async destiny(args: readonly string[], expected = 0): Promise<string> {
    const child = this.#spawn("destiny", args, "pipe");
    let printed = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => {
        printed += text;
      });
    }
    const status = await this.#running.get(child);
    if (status !== expected) throw new Error(`destiny ${args[0]} ended with status ${status}: ${printed}`);
    return printed.trim();
  }

  /** Starts a program that keeps running, and whose standard error goes to NAME.log. */
  start(name: string, program: string, args: readonly string[]): ChildProcess {
    const log = openSync(join(this.folder, `${name}.log`), "a");
    try {
      return this.#spawn(program, args, log);
    } finally {
      closeSync(log);
    }
  }

  async stop(child: ChildProcess, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    child.kill(signal);
    await this.#running.get(child);
  }

  async stopAll(): Promise<void> {
    this.#isStopping = true;
    await Promise.allSettled([...this.#running.keys()].map((child) => this.stop(child)));
  }

  #spawn(program: string, args: readonly string[], errors: "pipe" | number): ChildProcess {
    if (this.#isStopping) throw new Error("the auction is stopping");
    const child = spawn(program, args, { cwd: this.folder, stdio: ["ignore", "pipe", errors] });
    const ended = new Promise<number | null>((resolve, reject) => {
      child.on("close", resolve).on("error", (cause) => {
        reject(new Error(`${program} did not start: use "npm run auction" after "npm ci"`, { cause }));
      });
    });
    this.#running.set(child, ended);
    child.stdout?.resume();
    return child;
  }
}
