import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { KeyOpener } from "@destiny/client/sealed/key-opener";
import { Issuer } from "@destiny/client/users/issuer";
import { toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { loadKeyring } from "@destiny/node/configuration/file-keyring";
import { readClientKey, writeClientKey } from "@destiny/node/configuration/key-files";
import { localSealingFile, localSealingKey } from "@destiny/node/configuration/sealing-file";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import { changeCluster } from "@destiny/operator/changes/change-cluster";
import { surveyCluster } from "@destiny/operator/changes/survey";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import { urlOf } from "@destiny/operator/local/fetch-status";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { describeExit } from "@destiny/operator/local/replica-process";
import { formatReport, withoutRepeats } from "@destiny/operator/local/service-reports";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";
import { describeCluster } from "../cluster.ts";
import type { Connection } from "../connection.ts";
import { badArgument, DestinyError, toDestinyError } from "../errors.ts";
import { openConnection } from "../open-connection.ts";
import { CleanupProcess } from "./cleanup-process.ts";
import { planOf } from "./cluster-plan.ts";
import type { ClusterOptions, TestCluster } from "./cluster-types.ts";
import { testId, testSeed } from "./test-keys.ts";
import { testUser, type UserOptions } from "./test-users.ts";

/**
 * Another process can take a free port before the replica listens on it, as when test files run in parallel.
 */
const ATTEMPTS_MAX = 3;
/** Test runners load all cores. */
const CONNECT_TIMEOUT_MILLIS = 60_000;
const CERTIFICATE_MILLIS = 86_400_000;

/** Implements `startCluster`. */
export async function start(options: ClusterOptions): Promise<TestCluster> {
  const plan = await planOf(options).catch((error: unknown) => Promise.reject(toDestinyError(error)));
  for (let attempt = 1; ; attempt += 1) {
    const cluster = new RunningCluster(options.clients === undefined);
    try {
      return await cluster.start(plan);
    } catch (error) {
      await cluster.stop().catch(() => undefined);
      if (attempt === ATTEMPTS_MAX || !/EADDRINUSE|in use/.test(String(error))) throw explain(error);
    }
  }
}

function explain(error: unknown): unknown {
  if (!(error instanceof Error) || error.name !== "ReplicaStartError") return toDestinyError(error);
  // The log is deleted with the folder.
  return new DestinyError("BAD_CONFIGURATION", error.message.replace(/ \(log: .*\)$/, ""), { cause: error });
}

class RunningCluster implements TestCluster {
  db!: Connection;
  readonly #temporary = new TemporaryCluster();
  readonly #cleanup = new CleanupProcess(this.#temporary.folder);
  readonly directory = this.#temporary.directory;
  /** The connections, by the name of their client or the key of their user. `db` has the empty name. */
  readonly #connections = new Map<string, Promise<Connection>>();
  /** Describes each replica that has ended by itself. */
  readonly #lost: string[] = [];
  readonly #changes = new TestChanges(this.directory);
  /** Whether `client` admits a name that the cluster does not list. */
  readonly #admitsNames: boolean;
  readonly #stopping = new AbortController();
  #local: LocalCluster | undefined;
  #stopped: Promise<void> | undefined;

  constructor(admitsNames: boolean) {
    this.#admitsNames = admitsNames;
  }

  async start(plan: Omit<ClusterPlan, "directory">): Promise<this> {
    const withKeys = { ...plan, drawsSealingKeys: true };
    this.#local = await this.#temporary.found(withKeys, {
      onSpawn: (spawned) => this.#cleanup.watch(spawned),
      onReport: withoutRepeats((report) => {
        // Tests cause errors on purpose, so an error whose text the caller gets is not shown.
        const text = formatReport(report.isTold === true ? { ...report, error: undefined } : report);
        if (text !== "") process.stderr.write(`${text}\n`);
      }),
      onLost: ({ id }, exit) => this.#lost.push(`replica ${id} ${describeExit(exit)}`),
    });
    await this.#local.start();
    this.db = await this.#connect("", readClientKey(join(this.directory, CLUSTER_FILES.clientKey)));
    return this;
  }

  get gateways(): readonly string[] {
    return this.#running().genesis.replicas.flatMap(({ http }) => (http === null ? [] : urlOf(http)));
  }

  async client(name: string): Promise<Connection> {
    const id = testId(name);
    if (this.#awaitsAdmission(id)) await this.#changes.admit(id, this.#stopping.signal);
    const organisation = this.#running().genesis.admission.names?.[id];
    const opener = organisation === undefined ? undefined : this.#openerOf(organisation);
    return await (this.#connections.get(name) ?? this.#connect(name, testSeed(name), opener));
  }

  async user(name: string, options?: UserOptions): Promise<Connection> {
    this.#running();
    const { organisation, ...user } = testUser(name, options);
    const issuer = await this.#changes.issuerOf(organisation, this.#stopping.signal);
    const seed = randomBytes(32);
    const id = publicKeyOf(seed);
    const certificate = await issuer.certify({ ...user, key: id, validMillis: CERTIFICATE_MILLIS });
    return await this.#connect(id, seed, this.#openerOf(organisation, user.roles), certificate);
  }

  keyFile(name: string): string {
    if (this.#awaitsAdmission(testId(name))) {
      const quoted = JSON.stringify(name);
      throw badArgument(
        `the cluster does not admit ${quoted}: list that name in the option clients of startCluster, or first await client(${quoted})`,
      );
    }
    const path = join(this.#temporary.folder, `${testId(name)}.key`);
    if (!existsSync(path)) writeClientKey(path, toHex(testSeed(name)));
    return path;
  }

  async kill(replica: number): Promise<void> {
    const local = this.#running();
    const { length } = local.genesis.replicas;
    if (!Number.isInteger(replica) || replica < 0 || replica >= length)
      throw badArgument(`there is no replica ${replica}: give a number from 0 to ${length - 1}`);
    await local.kill(replica);
  }

  async restart(replica: number): Promise<void> {
    await this.kill(replica);
    await this.#running().startReplica(replica);
  }

  stop(): Promise<void> {
    // Only the first call reports a lost replica.
    if (this.#stopped !== undefined) return this.#stopped.catch(() => undefined);
    this.#stopped = this.#stop();
    return this.#stopped;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    this.#stopping.abort(new DestinyError("CLOSED", "the test cluster was stopped"));
    await Promise.allSettled([...this.#connections.values()].map(async (each) => (await each).close()));
    await this.#temporary.remove().finally(() => this.#cleanup.finish());
    if (this.#lost.length > 0) throw new Error(`during the test, ${this.#lost.join("; ")}`);
  }

  #awaitsAdmission(id: string): boolean {
    const { admission } = this.#running().genesis;
    return this.#admitsNames && !policyTestOf(admission)(id) && !this.#changes.admitted.has(id);
  }

  /** A user opens by its roles, as at a gateway. A named client opens all, as a program with the key does. */
  #openerOf(organisation: string, roles?: readonly string[]): KeyOpener {
    const fileKeys: KeyOpener["fileKeys"] = async (headers) => {
      const keyring = await loadKeyring(localSealingFile(this.directory, organisation));
      return keyring.openerFor(roles && { organisation, roles }).fileKeys(headers);
    };
    return { organisation, fileKeys };
  }

  #connect(name: string, key: Uint8Array, opener?: KeyOpener, certificate?: string): Promise<Connection> {
    const options = { certificate, connectTimeoutMillis: CONNECT_TIMEOUT_MILLIS };
    const connecting = describeCluster(this.directory).then((cluster) =>
      openConnection({ cluster, key, opener }, options),
    );
    this.#connections.set(name, connecting);
    connecting.catch(() => this.#connections.delete(name));
    return connecting;
  }

  #running(): LocalCluster {
    if (this.#local !== undefined && this.#stopped === undefined) return this.#local;
    throw new DestinyError("CLOSED", "the test cluster was stopped");
  }
}

/** Adds a client, or an issuer with its sealing key, to a test's cluster when it is first needed. */
class TestChanges {
  /** The ids of the clients that were added. */
  readonly admitted = new Set<string>();
  readonly #directory: string;
  readonly #issuers = new Map<string, Issuer>();
  #previous: Promise<unknown> = Promise.resolve();

  constructor(directory: string) {
    this.#directory = directory;
  }

  admit(id: string, signal: AbortSignal): Promise<void> {
    return this.#inTurn(async () => {
      if (this.admitted.has(id)) return;
      const change = { type: "add-clients", clients: [id] } as const;
      await changeCluster(this.#directory, { type: "clients", change }, { signal });
      this.admitted.add(id);
    });
  }

  issuerOf(organisation: string, signal: AbortSignal): Promise<Issuer> {
    return this.#inTurn(async () => this.#issuers.get(organisation) ?? this.#add(organisation, signal));
  }

  /** A cluster takes one change at a time. */
  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const done = this.#previous.then(change);
    this.#previous = done.catch(() => undefined);
    return done.catch((error: unknown) => Promise.reject(toDestinyError(error)));
  }

  async #add(organisation: string, signal: AbortSignal): Promise<Issuer> {
    const file = join(this.#directory, CLUSTER_FILES.client);
    const key = randomBytes(32);
    const { admission, sealingKeys: approved } = (await surveyCluster(file, signal)).current;
    const issuers = { ...admission.issuers, [organisation]: publicKeyOf(key) };
    const sealingKeys = [await localSealingKey(this.#directory, organisation), ...(approved ?? [])];
    await changeCluster(
      this.#directory,
      { type: "clients", change: { type: "issuers", issuers }, sealingKeys },
      { signal },
    );
    const { cluster } = readClusterFile(file, "a test must keep this file");
    const issuer = new Issuer({ cluster, organisation, key, userSecret: randomBytes(32) });
    this.#issuers.set(organisation, issuer);
    return issuer;
  }
}
