import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { isSameService } from "@destiny/runtime/program/program";
import type { Bridge } from "../bridge/bridge.ts";
import { ClusterMachines } from "../local/cluster-machines.ts";
import { awaitReplicas, awaitSameSlot, type Waiting } from "./await-replicas.ts";
import { BridgeCluster } from "./bridge-cluster.ts";
import { memberFolders } from "./members.ts";
import type { NextProgram } from "./next-program.ts";
import { type MigrationRecord, writeRecord } from "./record.ts";
import { type BridgeChange, openChanges } from "./steps.ts";

/** How the copy of a cluster passes one bridge. */
export interface CrossingOptions {
  readonly directory: string;
  readonly record: MigrationRecord;
  /** The program that the cluster has run; undefined for the store. */
  readonly program: string | undefined;
  readonly next: NextProgram | undefined;
  /** The administrators' keys, and the key that submits, if the cluster's folder lacks them. */
  readonly keys: readonly string[];
  readonly clientKey: string | undefined;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/** The copy has a pending change that the migration has not made. */
export class PendingChangeError extends ConfigurationError {
  /** The words that stand for `destiny` in a command of the bridge. */
  readonly bridgeWords: readonly string[];
  readonly program: string | undefined;

  constructor(directory: string, bridge: Bridge, program: string | undefined) {
    super(`${directory} has a pending change, which its administrators must finish or cancel`);
    this.bridgeWords = bridge.words;
    this.program = program;
  }
}

/**
 * Takes the open steps of a cluster with one bridge. Each step follows from the cluster's epochs, and a repeated
 * command joins its own pending change, so a crossing continues after a kill.
 */
export class Crossing {
  readonly #bridge: Bridge;
  readonly #options: CrossingOptions;
  readonly #machines: ClusterMachines;
  #mayHaveOwnChange: boolean;

  constructor(bridge: Bridge, options: CrossingOptions) {
    this.#bridge = bridge;
    this.#options = options;
    this.#machines = new ClusterMachines(options.directory);
    this.#mayHaveOwnChange = options.record.stage !== "copied";
  }

  async run(): Promise<void> {
    const { program, next } = this.#options;
    // A replica that has missed a change cannot start with the next version either.
    const hasChanges = memberFolders(this.#machines).some(
      (each) => this.#changesOf(readEpochs(each)).length > 0,
    );
    if (next !== undefined && hasChanges)
      await this.#withReplicas(program, (waiting) => this.#changeAll(waiting));
    const last = next?.file ?? program;
    await this.#withReplicas(last, async (waiting) => {
      await this.#changeAll(waiting);
      if (next !== undefined) await this.#upgradeTo(next, waiting);
      await this.#settle(waiting, last);
    });
  }

  #changesOf(epochs: readonly Genesis[]): BridgeChange[] {
    return openChanges(epochs, this.#bridge.release, this.#options.program ?? "");
  }

  async #withReplicas(program: string | undefined, work: (waiting: Waiting) => Promise<void>): Promise<void> {
    const { log, signal } = this.#options;
    log(
      `starting the replicas with Destiny ${this.#bridge.release.version}${program ? ` and ${program}` : ""}`,
    );
    await using cluster = new BridgeCluster(this.#bridge, program, signal);
    await cluster.start(this.#machines);
    const waiting = { machines: this.#machines, log, signal: cluster.signal };
    const statuses = await awaitSameSlot(waiting);
    if (!this.#mayHaveOwnChange) this.#refusePending(statuses, program);
    await work(waiting);
  }

  async #changeAll(waiting: Waiting): Promise<void> {
    for (const { purpose, args } of this.#changesOf(this.#machines.epochs()))
      await this.#change(purpose, args, waiting);
  }

  async #upgradeTo({ service, file }: NextProgram, waiting: Waiting): Promise<void> {
    if (isSameService(this.#machines.current().service ?? null, service)) return;
    // An earlier run may have left the upgrade to a program that the user has corrected since.
    const args = ["upgrade", "--program", file, "--replace-pending"];
    await this.#change(`bring version ${service.version} into force`, args, waiting);
  }

  async #change(purpose: string, args: readonly string[], waiting: Waiting): Promise<void> {
    const { directory, record, keys, log } = this.#options;
    writeRecord(directory, { ...record, stage: "changing" });
    this.#mayHaveOwnChange = true;
    log(`step: ${purpose}`);
    const keyOptions = keys.flatMap((key) => ["--key", key]);
    if (!(await this.#command([...args, ...keyOptions], waiting)))
      throw new Error(
        `the bridge has failed to ${purpose}: mend the cause above, and repeat this command. For missing approvals, give each administrator's key with --key`,
      );
    await awaitSameSlot(waiting);
  }

  /** Waits for the background work, and for a stable checkpoint after it, so that no replica replays that work. */
  async #settle(waiting: Waiting, program: string | undefined): Promise<void> {
    this.#options.log("step: finish the background work, and take a checkpoint");
    const statuses = await awaitReplicas(waiting, ({ conversions = [] }) => {
      const running = conversions.find(({ isRunning, dropping }) => isRunning || dropping.length > 0);
      return running === undefined ? null : `works on the collection ${running.collection}`;
    });
    this.#refusePending(statuses, program);
    const slot = Math.max(...statuses.map(({ executed }) => executed));
    const isExported = await this.#export(waiting);
    if (!isExported && (await awaitSameSlot(waiting)).every(({ stable }) => stable < slot))
      throw new Error(
        "the bridge has failed to take a checkpoint: mend the cause above, and repeat this command",
      );
    await awaitReplicas(waiting, ({ stable }) =>
      stable < slot ? `has no stable checkpoint after slot ${slot}` : null,
    );
  }

  /** An export is the bridge's command that takes a checkpoint. It may fail later, for example at a lost attachment. */
  async #export(waiting: Waiting): Promise<boolean> {
    const { directory, keys } = this.#options;
    const scratch = join(directory, ".export");
    mkdirSync(scratch, { recursive: true, mode: 0o700 });
    const key = keys[0] === undefined ? [] : ["--key", keys[0]];
    try {
      return await this.#command(["export", "--out", join(scratch, "state"), ...key], waiting, "quiet");
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
  }

  #refusePending(statuses: readonly StatusReport[], program: string | undefined): void {
    if (statuses.some(({ change }) => change))
      throw new PendingChangeError(this.#options.directory, this.#bridge, program);
  }

  /** Runs a command of the bridge on the cluster, and logs what it prints. Returns whether it has succeeded. */
  async #command(args: readonly string[], { signal }: Waiting, output?: "quiet"): Promise<boolean> {
    const { directory, clientKey, log } = this.#options;
    const submitter = clientKey === undefined ? [] : ["--client-key", clientKey];
    const outputs = [output === "quiet" ? "ignore" : "pipe", "pipe"] as const;
    const child = this.#bridge.start([...args, "--dir", directory, ...submitter], outputs, signal, directory);
    if (child.stdout !== null)
      createInterface({ input: child.stdout }).on("line", (line) => log(`  ${line}`));
    // After an empty line, a raise offers separate steps, which can delete data and which a migration replaces.
    let isOffer = false;
    createInterface({ input: child.stderr as Readable }).on("line", (line) => {
      isOffer ||= line === "";
      if (!isOffer) log(`  ${line}`);
    });
    const [status] = await once(child, "close");
    signal.throwIfAborted();
    return status === 0;
  }
}
