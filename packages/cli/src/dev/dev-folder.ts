import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { toHex } from "@destiny/core/wire/hex";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { createClientKey, readClientId, readClientKey } from "@destiny/node/configuration/key-files";
import { FILES } from "@destiny/node/configuration/replica-files";
import { ignoreFolder } from "@destiny/node/files/git-ignore";
import { toJsonText } from "@destiny/node/files/secret-file";
import { urlOf } from "@destiny/node/operator/local/fetch-status";
import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { replaceFile } from "@destiny/system/files/replace-file";
import { UsageError } from "../output/failure.ts";

const MAIN = fileURLToPath(new URL("../main.js", import.meta.url));
/** A name is also a part of a file's name and of an address. */
const NAME = /^[\p{L}\p{N}][\p{L}\p{N}._-]*$/u;

/** The folder of `destiny dev`: a key for each organisation, and a cluster. */
export class DevFolder {
  readonly names: readonly string[];
  readonly cluster: string;
  readonly #path: string;
  readonly #list: string;

  constructor(path: string, names: readonly string[]) {
    this.names = [...new Set(names.flatMap((each) => each.replace(/,$/, "").split(",")))];
    const wrong = this.names.find((name) => !NAME.test(name));
    if (wrong !== undefined)
      throw new UsageError(
        `--names takes letters and digits with . _ or - between them, not ${JSON.stringify(wrong)}`,
      );
    this.#path = path;
    this.#list = join(path, "names.txt");
    this.cluster = join(path, "cluster");
  }

  get hasCluster(): boolean {
    return existsSync(join(this.cluster, CLUSTER_FILES.genesis));
  }

  keyOf(name: string): string {
    return join(this.#path, `${name}.key`);
  }

  /** Makes the keys that are missing. Returns a file that lists all names with their ids. */
  writeKeys(): string {
    if (mkdirSync(this.#path, { recursive: true, mode: 0o700 }) !== undefined) ignoreFolder(this.#path);
    const idOf = (key: string): string => (existsSync(key) ? readClientId(key) : createClientKey(key));
    writeFileSync(this.#list, this.names.map((name) => `${name} ${idOf(this.keyOf(name))}\n`).join(""));
    return this.#list;
  }

  /** Lets pages of this server use the gateways. Vite's port may differ from start to start. */
  allowPagesOf(url: string): void {
    const { protocol, port } = new URL(url);
    const origins = ["localhost", "127.0.0.1", "[::1]"].map(
      (host) => new URL(`${protocol}//${host}:${port}`).origin,
    );
    const cluster = new LocalCluster(this.cluster);
    for (const { id } of cluster.genesis.replicas) {
      const path = join(cluster.replicaDirectory(id), FILES.settings);
      const settings = JSON.parse(readFileSync(path, "utf8"));
      settings.origins = [...new Set([...(settings.origins ?? []), ...origins])];
      replaceFile(path, toJsonText(settings), 0o644);
    }
  }

  /** Has the running cluster admit the keys that were made after its founding. */
  async admitNewKeys(signal: AbortSignal): Promise<void> {
    const { names } = new LocalCluster(this.cluster).genesis.admission;
    if (this.names.every((name) => names?.[readClientId(this.keyOf(name))] === name)) return;
    const args = ["clients", "add", this.#list, "--named", "--dir", this.cluster];
    await promisify(execFile)(process.execPath, [MAIN, ...args], { signal });
  }

  /** What a page needs to connect as any of the organisations. */
  describe(): object {
    const { replicas } = new LocalCluster(this.cluster).genesis;
    return {
      cluster: JSON.parse(readFileSync(join(this.cluster, CLUSTER_FILES.client), "utf8")),
      gateways: replicas.flatMap(({ http }) => (http ? [urlOf(http)] : [])),
      keys: Object.fromEntries(this.names.map((name) => [name, toHex(readClientKey(this.keyOf(name)))])),
    };
  }
}
