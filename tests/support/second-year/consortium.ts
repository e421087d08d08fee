import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFailed, onTestFinished } from "vitest";
import { Program, run, runNpm } from "../shell.ts";
import { until } from "../until.ts";

const CHECKOUT = fileURLToPath(new URL("../../..", import.meta.url));

/**
 * Organisations that operate a cluster with the commands of the packed file. They share one project. Organisation NAME
 * keeps its keys in the folder NAME, and its replica in NAME-server.
 */
export class Consortium {
  readonly project: string;
  /** The organisations, in the order of their replicas. */
  members: string[] = [];
  /** The newest version file. */
  program = "versions/registry-1.json";
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-year-"));
  readonly #running = new Map<string, Program>();
  readonly #ports = new Map<string, number>();
  #nextPort = Number.parseInt(process.env["DESTINY_PORT_RANGE"] ?? "", 10) + 2_000;

  constructor() {
    this.project = join(this.#folder, "registry");
    onTestFailed(() => {
      for (const [name, { output }] of this.#running)
        process.stderr.write(`== ${name}\n${output.slice(-3_000)}`);
    });
    onTestFinished(async () => {
      await Promise.all([...this.#running.keys()].map((name) => this.stop(name, "SIGKILL")));
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
    });
  }

  /** Creates the project, and installs the packed file in it. */
  async install(): Promise<void> {
    await run(this.#folder, process.execPath, join(CHECKOUT, "bin/destiny.mjs"), "create", "registry");
    await runNpm(this.project, "install", "--omit=dev");
  }

  read(path: string): string {
    return readFileSync(join(this.project, path), "utf8");
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.project, path), text);
  }

  copy(from: string, to: string): void {
    cpSync(join(this.project, from), join(this.project, to), { recursive: true });
  }

  /** Runs a command line of `destiny`, and returns its output. */
  type(line: string): Promise<string> {
    return this.#spawn(line).end();
  }

  /** Starts a command that runs until it is stopped. */
  start(name: string, line: string): Program {
    const program = this.#spawn(line);
    this.#running.set(name, program);
    return program;
  }

  isRunning(name: string): boolean {
    const child = this.#running.get(name)?.child;
    return child?.exitCode === null && child.signalCode === null;
  }

  async stop(name: string, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#running.get(name)?.child.kill(signal);
    await until(`${name} has ended`, () => !this.isRunning(name));
  }

  /** Generates the keys of an organisation's server. A server that replaces a lost one keeps its address. */
  drawKeys(name: string, flags: string): Promise<string> {
    this.#nextPort += 10;
    const port = this.#ports.get(name) ?? this.#nextPort;
    this.#ports.set(name, port);
    rmSync(join(this.project, `${name}-server`), { recursive: true, force: true });
    return this.type(
      `keys ${flags} --host 127.0.0.1 --base-port ${port} --dir ${name}-server --status loopback`,
    );
  }

  async found(names: readonly string[]): Promise<void> {
    this.members = [...names];
    const each = (step: (name: string) => Promise<unknown>) => Promise.all(names.map(step));
    await each((name) => this.drawKeys(name, `--founding --organisation ${name} --keys-dir ${name}`));
    const cards = names.map((name) => `${name}/${name}.card.json`).join(" ");
    await this.type(`assemble ${cards} --program ${this.program} --dir cluster`);
    await each(async (name) => {
      await this.type(`accept cluster/genesis.json --config ${name}-server --program ${this.program}`);
      this.copy("cluster/client.json", `${name}/client.json`);
      this.startReplica(name);
      await this.untilReady(name);
    });
  }

  startReplica(name: string): void {
    this.start(name, `start --config ${name}-server --program ${this.program}`);
  }

  untilReady(name: string): Promise<void> {
    const url = `http://127.0.0.1:${(this.#ports.get(name) ?? 0) + 3}/readyz`;
    return until(`the replica of ${name} is ready`, async () => (await fetch(url)).ok);
  }

  async restartInTurn(): Promise<void> {
    for (const name of this.members) {
      await this.stop(name);
      this.startReplica(name);
      await this.untilReady(name);
    }
  }

  /** One round of approval, by all members but the first. Returns what the last approver has read. */
  async agree(line: string, approvalFlags = ""): Promise<string> {
    const [, drafter, ...approvers] = this.members;
    await this.type(`${line} --dir ${drafter} --out change.json`);
    let shown = "";
    for (const name of approvers)
      shown = await this.type(`approve change.json --dir ${name} ${approvalFlags}`);
    await this.type(`change change.json --dir ${drafter}`);
    rmSync(join(this.project, "change.json"));
    return shown;
  }

  #spawn(line: string): Program {
    return new Program(this.project, ["node_modules/.bin/destiny", ...line.trim().split(" ")]);
  }
}
