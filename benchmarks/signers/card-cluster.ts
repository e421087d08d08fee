import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

const DESTINY = resolve(import.meta.dirname, "../../packages/cli/dist/main.js");
const REPLICAS = [0, 1, 2];
const PORTS_EACH = 10;
/** The user id of `nobody`, under which the external signers run. */
const SIGNER_USER = 65_534;

/** Three replicas on this machine, founded from cards by the commands of docs/security.md. */
export class CardCluster {
  readonly #folder: string;
  readonly #running: ChildProcess[] = [];

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder);
  }

  /** Founds and starts the cluster. External signers run under another user, so this process must be root. */
  async start(signers: "embedded" | "external", basePort: number): Promise<void> {
    const external = signers === "external" ? REPLICAS : [];
    await this.destiny("key new admin.key").then((id) => this.#drawKeys(external, basePort, id.trim()));
    await this.destiny(`assemble ${REPLICAS.map((i) => `replica-${i}/member.json`).join(" ")} --dir cluster`);
    for (const i of external) {
      await this.destiny(`signer bind --dir signer-${i}/signer --genesis cluster/genesis.json`, SIGNER_USER);
      await this.#start(`signer start --dir signer-${i}/signer`, SIGNER_USER);
    }
    for (const i of REPLICAS) {
      await this.destiny(`accept cluster/genesis.json --config replica-${i}`);
      await this.#start(`start --config replica-${i}`);
    }
  }

  /** Runs a command in the cluster's folder, and returns its standard output. */
  async destiny(line: string, uid?: number): Promise<string> {
    const options = { cwd: this.#folder, uid, gid: uid };
    return (await promisify(execFile)(process.execPath, [DESTINY, ...line.split(" ")], options)).stdout;
  }

  async stop(): Promise<void> {
    for (const child of this.#running.toReversed())
      if (child.kill("SIGTERM") && child.exitCode === null) await once(child, "exit");
  }

  async #drawKeys(external: readonly number[], basePort: number, admin: string): Promise<void> {
    for (const i of REPLICAS) {
      const port = basePort + i * PORTS_EACH;
      const keys = `keys --founding --dir replica-${i} --host 127.0.0.1 --base-port ${port} --admin ${admin}`;
      if (!external.includes(i)) {
        await this.destiny(keys);
        continue;
      }
      mkdirSync(join(this.#folder, `signer-${i}`));
      chownSync(join(this.#folder, `signer-${i}`), SIGNER_USER, SIGNER_USER);
      const address = `127.0.0.1:${port + PORTS_EACH - 1}`;
      await this.destiny(`signer new --dir signer-${i}/signer --address ${address}`, SIGNER_USER);
      await this.destiny(`${keys} --signer signer-${i}/signer/signer-card.json`);
    }
  }

  /** Starts a server, and waits for its first output. */
  async #start(line: string, uid?: number): Promise<void> {
    const options = { cwd: this.#folder, uid, gid: uid };
    const child = spawn(process.execPath, [DESTINY, ...line.split(" ")], options);
    let log = "";
    child.stderr.on("data", (chunk) => (log += chunk));
    this.#running.push(child);
    await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
    if (child.exitCode !== null)
      throw new Error(`destiny ${line} ended with status ${child.exitCode}: ${log}`);
    child.stdout.resume();
  }
}
