import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { sealingKeysOf } from "@destiny/client/cluster-description";
import { USER_SIZES } from "@destiny/core/wire/clients/user-id";
import { toHex } from "@destiny/core/wire/hex";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { createClientKey, readClientId, readClientKey } from "@destiny/node/configuration/key-files";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { localSealingKey } from "@destiny/node/configuration/sealing-file";
import { ignoreFolder } from "@destiny/node/files/git-ignore";
import { toJsonText } from "@destiny/node/files/secret-file";
import { issuersOf } from "@destiny/node/genesis/issuers";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { readText } from "@destiny/system/files/read-text";
import { editText } from "@destiny/system/files/saved-text";
import { runNode } from "@destiny/system/process/start-node";
import { UsageError } from "../output/failure.ts";
import { askRoles, type DevOffer, issuerOf, SESSION_MILLIS } from "./dev-routes.ts";
import { FIRST_USER } from "./made-up-users.ts";

const MAIN = fileURLToPath(new URL("../../dist/main.js", import.meta.url));
/** A name is also a part of a file's name and of an address. */
const NAME = /^[\p{L}\p{N}][\p{L}\p{N}._-]*$/u;

/** The files with which a terminal calls as a user. */
export interface UserFiles {
  readonly organisation: string;
  readonly key: string;
  readonly certificate: string;
}

/** The folder of `destiny dev`: a key, an issuer and a user for each organisation, and a cluster. */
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
    const origins = localAddressesOf(url).map(({ origin }) => origin);
    const cluster = new LocalCluster(this.cluster);
    for (const { id } of cluster.genesis.replicas) {
      const path = join(cluster.replicaDirectory(id), FILES.settings);
      const all = [...new Set([...(readSettings(path).origins ?? []), ...origins])];
      editText(path, (text) => toJsonText({ ...JSON.parse(text), origins: all }));
    }
  }

  /** Makes the issuing keys that are missing. Returns their files. */
  writeIssuers(names: readonly string[] = this.names): string[] {
    return names.map((name) => {
      const file = this.#issuerFileOf(name);
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      if (!existsSync(file)) createIssuerFile(file, name);
      return file;
    });
  }

  /** Has the running cluster admit the keys and the issuers that were made after its founding. */
  async admitNewKeys(signal: AbortSignal): Promise<void> {
    const { genesis } = new LocalCluster(this.cluster);
    const run = (...args: string[]) => runNode([MAIN, ...args, "--dir", this.cluster], { signal });
    if (this.names.some((name) => genesis.admission.names?.[readClientId(this.keyOf(name))] !== name))
      await run("clients", "add", this.#list, "--named");
    const issuers = this.#issuerFiles();
    const missing = this.names.filter((name) => !issuers.has(name));
    if (missing.length > 0) await run("issuers", "add", ...this.writeIssuers(missing));
    const without = this.names.filter((name) => !sealingKeysOf(genesis).has(name));
    if (without.length === 0) return;
    const keys = await Promise.all(without.map((name) => localSealingKey(this.cluster, name)));
    await run("sealing-keys", "add", ...keys.map((key) => `${key.organisation}=${key.recipient}`));
  }

  /** Certifies a key with all roles for each organisation. The keys are new, as a revoked key never serves again. */
  async writeUsers({ issuerFiles, clusterFile, forPage }: DevOffer): Promise<UserFiles[]> {
    const roles = (await askRoles(forPage.gateways)).slice(0, USER_SIZES.rolesMax);
    const written = Object.entries(issuerFiles).map(async ([organisation, file]) => {
      const stem = join(dirname(file), FIRST_USER);
      const files = { organisation, key: `${stem}.key`, certificate: `${stem}.cert` };
      rmSync(files.key, { force: true });
      const user = {
        key: createClientKey(files.key),
        subject: FIRST_USER,
        roles,
        validMillis: SESSION_MILLIS,
      };
      writeFileSync(files.certificate, `${await issuerOf(file, clusterFile).certify(user)}\n`);
      return files;
    });
    return Promise.all(written);
  }

  /** What the page at this address needs to connect as any of the organisations, or as one of their users. */
  describe(url: string): DevOffer {
    const { replicas } = new LocalCluster(this.cluster).genesis;
    const clusterFile = join(this.cluster, CLUSTER_FILES.client);
    const forPage = {
      cluster: JSON.parse(readText(clusterFile, "start destiny dev again")),
      gateways: replicas.flatMap(({ http }) => (http ? [urlOf(http)] : [])),
      keys: Object.fromEntries(this.names.map((name) => [name, toHex(readClientKey(this.keyOf(name)))])),
    };
    const pages = localAddressesOf(url).map(({ href }) => href);
    return { forPage, clusterFile, issuerFiles: Object.fromEntries(this.#issuerFiles()), pages };
  }

  /** The files of the organisations that the cluster knows as issuers. */
  #issuerFiles(): Map<string, string> {
    const approved = issuersOf(new LocalCluster(this.cluster).genesis.admission);
    const files = this.names.map((name) => [name, this.#issuerFileOf(name)] as const);
    return new Map(files.filter(([name, file]) => approved.has(name) && existsSync(file)));
  }

  #issuerFileOf(name: string): string {
    return join(this.#path, "users", name, "issuer.key");
  }
}

function localAddressesOf(url: string): URL[] {
  return ["localhost", "127.0.0.1", "[::1]"].map((hostname) => Object.assign(new URL(url), { hostname }));
}
