import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import { Command, destiny } from "../command.ts";
import { until } from "../until.ts";

const START_MILLIS = 300_000;

/** A cluster in a temporary folder that is run only through the command line, as its operators run it. */
export class OperatedCluster {
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-operated-"));
  readonly #replicas = new Map<string, Command>();
  readonly directory: string = this.path("cluster");

  /** The path of a file beside the cluster's folder. */
  path(name: string): string {
    return join(this.#folder, name);
  }

  /** Runs a command with `--dir`, expects status 0, and gives the standard output. */
  run(...args: readonly string[]): Promise<string> {
    return succeeds(...args, "--dir", this.directory);
  }

  /** Starts the replica of this folder, and waits until it is ready unless it has yet to join. */
  async start(folder: string, program?: string, { joins = false } = {}): Promise<void> {
    const log = openSync(this.path(`${folder}.log`), "a");
    this.#replicas.set(
      folder,
      new Command(["start", "--config", this.path(folder), ...(program ? ["--program", program] : [])], log),
    );
    closeSync(log);
    if (!joins) await this.untilReady(folder);
  }

  /** Waits until the replica of this folder serves. */
  async untilReady(folder: string): Promise<void> {
    const { host, port } = JSON.parse(readFileSync(this.path(`${folder}/replica.json`), "utf8")).listen.http;
    await until(
      `${folder} is ready`,
      async () => (await fetch(`http://${host}:${port}/readyz`)).ok,
      START_MILLIS,
    );
  }

  /** Ends the replica of this folder with a signal. */
  async stop(folder: string, signal: NodeJS.Signals): Promise<void> {
    const replica = this.#replicas.get(folder);
    replica?.child.kill(signal);
    await replica?.end();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#replicas.keys()].map((folder) => this.stop(folder, "SIGKILL")));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Runs a command, expects status 0, and gives the standard output. */
export async function succeeds(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, `destiny ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}
