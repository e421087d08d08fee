import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { canRunInside, runInside } from "./inside-command.ts";

const ENTRY = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));

const PORTS_PER_MACHINE = 100;
let machines = 0;

/**
 * The ports that `destiny keys` has chosen look free until the machine starts. So each such command searches in
 * another part of the test's range.
 */
function nextPartOf(range: string): string {
  const [first = 0, last = 0] = range.split("-").map(Number);
  const parts = Math.floor((last - first + 1) / PORTS_PER_MACHINE);
  if (parts === 0) return range;
  machines += 1;
  const start = first + (machines % parts) * PORTS_PER_MACHINE;
  return `${start}-${start + PORTS_PER_MACHINE - 1}`;
}

/** What a run of the command line said, and how it ended. */
export interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A run of the command line that goes on until it is told to stop. */
export class Command {
  readonly child: ChildProcess;
  stdout: string = "";
  stderr: string = "";
  readonly #closed: Promise<unknown>;

  /** Settings of the environment are the tester's own business: the commands get none of them. `log` takes standard error. */
  constructor(
    args: readonly string[],
    log: number | "pipe" = "pipe",
    nodeOptions: readonly string[] = [],
    filesMax?: number,
  ) {
    const { DESTINY_DIR: _, DESTINY_CONNECT: __, ...env } = process.env;
    const range = env["DESTINY_PORT_RANGE"];
    if (args[0] === "keys" && range !== undefined) env["DESTINY_PORT_RANGE"] = nextPartOf(range);
    const shell = filesMax === undefined ? [] : ["sh", "-c", `ulimit -n ${filesMax} && exec "$@"`, "sh"];
    const [program = "", ...rest] = [...shell, process.execPath, ...nodeOptions, ENTRY, ...args];
    this.child = spawn(program, rest, {
      stdio: ["ignore", "pipe", log],
      env,
    });
    this.#closed = once(this.child, "close");
    this.child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.stdout += text;
    });
    this.child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.stderr += text;
    });
  }

  /** Waits for the end. */
  async end(): Promise<Ran> {
    await this.#closed;
    return { code: this.child.exitCode, stdout: this.stdout, stderr: this.stderr };
  }

  /** Presses Ctrl-C, so to speak, and waits for the end. */
  async interrupt(): Promise<Ran> {
    this.child.kill("SIGINT");
    return this.end();
  }
}

/** Runs a command to its end, inside this process if it can. `new Command` always starts a process. */
export function destiny(...args: readonly string[]): Promise<Ran> {
  return canRunInside(args) ? runInside(args) : new Command(args).end();
}
