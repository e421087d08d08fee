import { execFileSync, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Program } from "./shell.ts";
import { until } from "./until.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const DESTINY = [process.execPath, join(ROOT, "packages/cli/dist/main.js")];

function ip(line: string): void {
  execFileSync("ip", line.split(" "), { stdio: "pipe" });
}

/** One machine of a test, with an address and a folder of its own. */
export class Host {
  readonly address: string;
  readonly folder: string;
  readonly #prefix: readonly string[];
  readonly #programs: Program[] = [];
  #replica: Program | null = null;

  constructor(address: string, folder: string, prefix: readonly string[]) {
    this.address = address;
    this.folder = folder;
    this.#prefix = prefix;
    mkdirSync(folder);
  }

  /** What the programs of this machine have printed. */
  get output(): string {
    return this.#programs.map(({ output }) => output).join("");
  }

  /** Starts the command `destiny` on this machine. */
  destiny(...args: readonly string[]): Program {
    const program = new Program(this.folder, [...this.#prefix, ...DESTINY, ...args]);
    this.#programs.push(program);
    return program;
  }

  /** Starts the replica of a folder, and waits for its first line on standard output. */
  async start(config = "replica", ...options: readonly string[]): Promise<void> {
    const replica = this.destiny("start", "--config", config, ...options);
    this.#replica = replica;
    await until(`the replica on ${this.address} starts`, () => {
      if (replica.child.exitCode !== null) throw new Error(replica.output);
      return replica.output.includes('"event":');
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#replica?.child.kill(signal);
    await this.exit();
  }

  /** The exit status of the replica, once it has ended. */
  async exit(): Promise<number | null> {
    const child = this.#replica?.child;
    if (child?.exitCode === null && child.signalCode === null) await once(child, "exit");
    return child?.exitCode ?? null;
  }

  /** The machine dies with its disk, and an empty one takes its address. */
  async destroy(): Promise<void> {
    for (const { child } of this.#programs) child.kill("SIGKILL");
    await this.exit();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
    mkdirSync(this.folder);
  }
}

/** Machines on one network: in network namespaces if this user may make them, and otherwise on different loopback addresses. */
export class Hosts {
  readonly hasNamespaces: boolean = spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-hosts-"));
  readonly #number = randomInt(256);
  readonly #bridge = `destiny${this.#number}`;
  /** 198.18.0.0/15 is reserved for tests. */
  readonly #network = `${this.hasNamespaces ? "198.18" : "127.18"}.${this.#number}`;
  readonly #hosts = new Map<number, Host>();

  constructor() {
    symlinkSync(join(ROOT, "node_modules"), join(this.#folder, "node_modules"));
    if (!this.hasNamespaces) return;
    ip(`link add ${this.#bridge} type bridge`);
    ip(`address add ${this.#network}.1/24 dev ${this.#bridge}`);
    ip(`link set ${this.#bridge} up`);
  }

  /** The addresses of the machines of {@link db}, for `--host-template`. */
  get template(): string {
    return `${this.#network}.1{i}`;
  }

  /** The administrator's machine. */
  get admin(): Host {
    return this.#host(2);
  }

  /** A machine for a replica, from 0 to 9. */
  db(number: number): Host {
    return this.#host(10 + number);
  }

  /** The end of what each machine has printed, for the report of a failed test. */
  get outputs(): string {
    return [...this.#hosts.values()]
      .map(({ address, output }) => `== ${address}\n${output.slice(-3_000)}`)
      .join("\n");
  }

  async close(): Promise<void> {
    await Promise.all([...this.#hosts.values()].map((host) => host.destroy()));
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 10 });
    if (!this.hasNamespaces) return;
    for (const number of this.#hosts.keys()) ip(`netns delete ${this.#bridge}-${number}`);
    ip(`link delete ${this.#bridge}`);
  }

  #host(number: number): Host {
    const known = this.#hosts.get(number);
    if (known !== undefined) return known;
    const [name, address] = [`${this.#bridge}-${number}`, `${this.#network}.${number}`];
    if (this.hasNamespaces) {
      ip(`netns add ${name}`);
      ip(`link add ${name} type veth peer name eth0 netns ${name}`);
      ip(`link set ${name} master ${this.#bridge} up`);
      ip(`-n ${name} address add ${address}/24 dev eth0`);
      for (const device of ["eth0", "lo"]) ip(`-n ${name} link set ${device} up`);
    }
    const host = new Host(
      address,
      join(this.#folder, name),
      this.hasNamespaces ? ["ip", "netns", "exec", name] : [],
    );
    this.#hosts.set(number, host);
    return host;
  }
}
