import { execFileSync, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { childrenOf } from "@destiny/operator/local/resource-use";
import { Program } from "../shell.ts";
import { until } from "../until.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const DESTINY = [process.execPath, join(ROOT, "packages/cli/dist/main.js")];

/** User ids from here on have no account on a usual system. */
const FIRST_UID = 61_000;

function ip(line: string): void {
  execFileSync("ip", line.split(" "), { stdio: "pipe" });
}

/** Makes a bridge that no other test has, and returns its number. The kernel refuses a name that is taken. */
function addBridge(attempts = 20): number {
  const number = randomInt(256);
  try {
    ip(`link add destiny${number} type bridge`);
    return number;
  } catch (error) {
    if (attempts === 1) throw error;
    return addBridge(attempts - 1);
  }
}

/** One machine of a test, with an address and a folder of its own. */
export class Host {
  readonly address: string;
  readonly folder: string;
  /** The user under which the programs run; null for the user of the test. */
  readonly uid: number | null;
  /** Settings of the form `NAME=value` for the programs that start from now on. */
  readonly environment: string[] = [];
  readonly #prefix: readonly string[];
  readonly #programs: Program[] = [];
  #server: Program | null = null;

  constructor(address: string, folder: string, prefix: readonly string[], uid: number | null) {
    this.address = address;
    this.folder = folder;
    this.uid = uid;
    const asUser = ["setpriv", `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups"];
    this.#prefix = uid === null ? prefix : [...prefix, ...asUser];
    this.#makeFolder();
  }

  /** What the programs of this machine have printed. */
  get output(): string {
    return this.#programs.map(({ output }) => output).join("");
  }

  /** Starts the command `destiny` on this machine. */
  destiny(...args: readonly string[]): Program {
    return this.run(...DESTINY, ...args);
  }

  /** Starts any program on this machine. */
  run(...command: readonly string[]): Program {
    const program = new Program(this.folder, [...this.#prefix, "env", ...this.environment, ...command]);
    this.#programs.push(program);
    return program;
  }

  /** Starts the replica of a folder, and waits for its first line on standard output. */
  start(config = "replica", ...options: readonly string[]): Promise<void> {
    return this.serve("start", "--config", config, ...options);
  }

  /** Starts this machine's server, a replica or a signer, and waits for its first log line. */
  async serve(...args: readonly string[]): Promise<void> {
    const server = this.destiny(...args);
    this.#server = server;
    await until(`the server on ${this.address} starts`, () => {
      if (server.child.exitCode !== null) throw new Error(server.output);
      return /"event":|listening|waiting for the external signer/.test(server.output);
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#server?.child.kill(signal);
    await this.exit();
  }

  /** Kills the server and its child processes at the same moment. */
  async crash(): Promise<void> {
    for (const pid of childrenOf(this.#server?.child.pid ?? -1)) process.kill(pid, "SIGKILL");
    await this.stop("SIGKILL");
  }

  /** The exit status of the server, once it has ended. */
  async exit(): Promise<number | null> {
    const child = this.#server?.child;
    if (child?.exitCode === null && child.signalCode === null) await once(child, "exit");
    return child?.exitCode ?? null;
  }

  /** The machine dies with its disk, and an empty one takes its address. */
  async destroy(): Promise<void> {
    for (const { child } of this.#programs) child.kill("SIGKILL");
    await this.exit();
    // A signer ends after its parent. If it deletes a file meanwhile, `rmSync` leaves the folder without an error.
    await until(`the folder of ${this.address} is deleted`, () => {
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
      return !existsSync(this.folder);
    });
    this.#makeFolder();
  }

  /** The folder is open to all users, so that only the product's own permissions protect its files. */
  #makeFolder(): void {
    mkdirSync(this.folder);
    if (this.uid !== null) chownSync(this.folder, this.uid, this.uid);
  }
}

/** Machines on one network: in network namespaces if this user may make them, and otherwise on different loopback addresses. */
export class Hosts {
  readonly hasNamespaces: boolean = spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-hosts-"));
  readonly #number = this.hasNamespaces ? addBridge() : randomInt(256);
  readonly #bridge = `destiny${this.#number}`;
  /** 198.18.0.0/15 is reserved for tests. */
  readonly #network = `${this.hasNamespaces ? "198.18" : "127.18"}.${this.#number}`;
  readonly #hosts = new Map<number, Host>();

  readonly #hasUsers: boolean;

  /** With `users`, each machine's programs run under a user of their own, which needs root. */
  constructor({ users = false } = {}) {
    this.#hasUsers = users;
    if (users) chmodSync(this.#folder, 0o755);
    symlinkSync(join(ROOT, "node_modules"), join(this.#folder, "node_modules"));
    if (!this.hasNamespaces) return;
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

  /** A machine for an external signer, from 0 to 9. */
  signer(number: number): Host {
    return this.#host(20 + number);
  }

  /** The machine that a prompt of the manual names: `admin`, `admin1`, `db0`, `signer2`. */
  named(name: string): Host {
    const [, kind, digit = "0"] = /^(admin|db|signer)(\d)?$/.exec(name) ?? [];
    if (kind === undefined) throw new Error(`no machine is called ${name}`);
    if (kind === "admin") return this.#host(2 + Number(digit));
    return kind === "db" ? this.db(Number(digit)) : this.signer(Number(digit));
  }

  /** Cuts or restores a machine's cable. Packets vanish without an error. */
  setLink({ address }: Host, isUp: boolean): void {
    ip(
      `link set ${this.#bridge}-${address.split(".").at(-1)} ${isUp ? `master ${this.#bridge}` : "nomaster"}`,
    );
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
    const name = `${this.#bridge}-${number}`;
    const address = `${this.#network}.${number}`;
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
      this.#hasUsers ? FIRST_UID + number : null,
    );
    this.#hosts.set(number, host);
    return host;
  }
}
