import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";

/** A program that a test starts in some folder, as a user would. */
export class Program {
  readonly child: ChildProcess;
  readonly #command: string;
  /** Standard output and error, as they came. */
  output: string = "";

  constructor(folder: string, [command = "", ...args]: readonly string[]) {
    this.#command = [command, ...args].join(" ");
    // The variables of npm, of the test runner and of the developer's own cluster do not apply to the program. The port range is
    // inherited, so that the program's clusters do not take the ports of another test file (port-range.ts).
    // So are the variables of cluster-worker.ts.
    const inherited = Object.entries(process.env).filter(
      ([name]) =>
        ["DESTINY_PORT_RANGE", "DESTINY_CODE_CACHE", "DESTINY_THREADS", "NODE_OPTIONS"].includes(name) ||
        !/^(npm_|node_|vitest|destiny_)/i.test(name),
    );
    this.child = spawn(command, args, {
      cwd: folder,
      env: Object.fromEntries(inherited),
      stdio: ["ignore", "pipe", "pipe"],
    });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
    }
  }

  /** What it printed. Rejects with that if it fails. */
  async end(): Promise<string> {
    await once(this.child, "close");
    if (this.child.exitCode === 0) return this.output;
    throw new Error(
      `${this.#command} ended with ${this.child.exitCode ?? this.child.signalCode}:\n${this.output}`,
    );
  }
}

/** Runs a program to its end, and gives what it printed. */
export function run(folder: string, ...command: readonly string[]): Promise<string> {
  return new Program(folder, command).end();
}

/** Runs a command of npm that downloads packages. tools/temporary-folder.mjs hides the root certificates from other programs. */
export function runNpm(folder: string, ...args: readonly string[]): Promise<string> {
  const certificates = process.env["DESTINY_DOWNLOAD_CA_CERTS"] ?? process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  const quiet = ["--prefer-offline", "--no-audit", "--no-fund"];
  return run(folder, "env", `NODE_EXTRA_CA_CERTS=${certificates}`, "npm", ...quiet, ...args);
}
