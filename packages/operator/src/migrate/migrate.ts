// `destiny migrate`: takes the steps of docs/new-release.md on a copy of a cluster that runs on one machine.
import { existsSync, mkdirSync, mkdtempDisposableSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { memberOf } from "@destiny/node/genesis/epoch";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { runsOwnService } from "@destiny/node/genesis/older-data";
import { describeService } from "@destiny/runtime/program/program";
import { renameDurably } from "@destiny/system/files/replace-file";
import { type Bridge, openBridge } from "../bridge/bridge.ts";
import { bridgesFrom, packedNameOf } from "../bridge/releases.ts";
import { ClusterMachines } from "../local/cluster-machines.ts";
import { LocalCluster } from "../local/local-cluster.ts";
import { awaitSameSlot } from "./await-replicas.ts";
import { type BridgeRestore, restoreWithBridge } from "./bridge-restore.ts";
import { checkSelfContained, copyCluster, isInside } from "./copy-cluster.ts";
import { Crossing } from "./crossing.ts";
import { examine, type Findings } from "./findings.ts";
import { memberFolders, programOfReplicas } from "./members.ts";
import { installNext, keepNext, type NextProgram, prepareNext } from "./next-program.ts";
import { fingerprintOf, type MigrationRecord, readRecord, writeRecord } from "./record.ts";

/** What is migrated, and with what. All paths are absolute. */
export interface MigrationPlan {
  /** The folder of a stopped cluster, or an export. It stays as it is. */
  readonly source: string;
  readonly out: string;
  /** The packed files or folders of the bridges. */
  readonly bridges: readonly string[];
  readonly node?: string | undefined;
  /** The program that the cluster runs; the one that its replicas remember if absent. */
  readonly program?: string | undefined;
  readonly next?: string | undefined;
  readonly keys: readonly string[];
  readonly clientKey?: string | undefined;
  /** How an export is restored; undefined if `source` is a cluster's folder. */
  readonly restore?: BridgeRestore | undefined;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Makes `out` a cluster that this version has run once, and returns its epoch. Continues an interrupted migration
 * into that folder. Throws {@link ConfigurationError} for what the user must mend.
 */
export async function migrate(plan: MigrationPlan): Promise<Genesis> {
  const { source, out, log, signal } = plan;
  const found = await examine(source, plan.program);
  const record = await checkFolders(plan, found);
  if (record.stage === "done") return new ClusterMachines(out).current();

  const program = programOf(plan, found);
  const bridges = await bridgesFor(plan, found);
  using scratch = mkdtempDisposableSync(join(tmpdir(), "destiny-migrate-"));
  const built = await checkPrograms(plan, found, { program, bridge: bridges.at(-1), scratch: scratch.path });
  if (readRecord(out) === undefined) await makeCopy(plan, found, { program, bridge: bridges[0], record });

  const next = built && installNext(built, out);
  warnOfExternalSigners(plan);
  const { keys, clientKey } = plan;
  for (const bridge of bridges) {
    const own = bridge === bridges.at(-1) ? next : undefined;
    await new Crossing(bridge, {
      directory: out,
      record,
      program,
      next: own,
      keys,
      clientKey,
      log,
      signal,
    }).run();
  }
  const epoch = await startOnce(plan, next?.file ?? program);
  if (built !== undefined) keepNext(built, log);
  writeRecord(out, { ...record, stage: "done" });
  return epoch;
}

function epochOf({ epochs }: Findings): Genesis {
  return present(epochs.at(-1), "the genesis");
}

/** Returns the record of an earlier run, or that of a new copy. */
async function checkFolders(
  { source, out, restore }: MigrationPlan,
  { kind }: Findings,
): Promise<MigrationRecord> {
  if (kind !== "cluster" && kind !== "export")
    throw new ConfigurationError(
      `${source} is a ${kind}, which is not migrated by a copy: run destiny migrate --check ${source}`,
    );
  if ((kind === "export") !== (restore !== undefined))
    throw new ConfigurationError(`give ${source} to ${kind === "export" ? "--from" : "--dir"}`);
  if (kind === "cluster") await checkSelfContained(source);
  if (isInside(realPathOf(out), realpathSync(source)))
    throw new ConfigurationError(
      `${out} lies in the original, which must stay as it is: choose another --out`,
    );
  const record = readRecord(out);
  const fingerprint = fingerprintOf(source);
  if (record?.source === fingerprint) return record;
  if (record !== undefined)
    throw new ConfigurationError(
      `${out} is a copy of other data, or ${source} has run since it was copied: choose a new folder`,
    );
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new ConfigurationError(`${out} has files that no migration has written: choose a new folder`);
  return { source: fingerprint, stage: "copied" };
}

function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path));
}

/** Undefined for the store. */
function programOf({ source, program: given }: MigrationPlan, found: Findings): string | undefined {
  const program =
    given ??
    (found.kind === "cluster" ? programOfReplicas(memberFolders(new ClusterMachines(source))) : undefined);
  const epoch = epochOf(found);
  if (program === undefined ? !runsOwnService(epoch) : existsSync(program)) return program;
  const missing = program === undefined ? "" : `, and ${program} does not exist`;
  throw new ConfigurationError(
    `${source} has ${describeService(epoch.service ?? null)}${missing}: give --program the program that the cluster has run`,
  );
}

/** The bridges that the data must pass, in their order. */
async function bridgesFor(plan: MigrationPlan, found: Findings): Promise<Bridge[]> {
  const { source, node, log } = plan;
  const { kind, causes, behind = [] } = found;
  if (kind === "cluster" && causes.length + behind.length === 0 && plan.next === undefined) return [];
  const { featureLevel } = parametersOf(epochOf(found));
  if (featureLevel > OLDEST_FEATURE_LEVEL)
    throw new ConfigurationError(
      `${source} has feature level ${featureLevel}, which no bridge executes: run destiny migrate --check ${source}`,
    );
  const given: Bridge[] = [];
  for (const bridge of plan.bridges) given.push(await openBridge({ bridge, node, log }));
  return bridgesFrom(featureLevel).map((release) => {
    const bridge = given.find((each) => each.release === release);
    if (bridge !== undefined) return bridge;
    throw new ConfigurationError(
      `${source} needs the bridge: give --bridge ${packedNameOf(release)}, which npm run bridge packs in a clone of Destiny`,
    );
  });
}

interface Tools {
  readonly program: string | undefined;
  readonly bridge: Bridge | undefined;
}

/** Checks that this version of Destiny will run the program with which the migration ends. Returns the next version. */
async function checkPrograms(
  { source, next, log, signal }: MigrationPlan,
  found: Findings,
  { program, bridge, scratch }: Tools & { readonly scratch: string },
): Promise<NextProgram | undefined> {
  if (program === undefined && next !== undefined)
    throw new ConfigurationError(
      `${source} runs the key-value store, which has no next version: leave --next out`,
    );
  if (program === undefined) return undefined;
  const running = epochOf(found).service;
  if (next !== undefined)
    return prepareNext(present(bridge, "a bridge"), { program, running, next, scratch, log, signal });
  const cause = found.causes.find(({ kind }) => kind === "rules")?.text;
  if (cause !== undefined)
    throw new ConfigurationError(
      `${cause}: give --next its next version, with rules: "0.7" and a raised version, and without previous and the old conversions`,
    );
  if (found.unknownRules !== undefined)
    throw new ConfigurationError(
      `${found.unknownRules}: give --program a program that this version of Destiny loads`,
    );
  return undefined;
}

/** The folder `out` appears only when it is whole. */
async function makeCopy(
  plan: MigrationPlan,
  found: Findings,
  { program, bridge, record }: Tools & { readonly record: MigrationRecord },
): Promise<void> {
  const { source, out, restore, log, signal } = plan;
  const draft = join(dirname(out), `.${basename(out)}.migrating`);
  mkdirSync(dirname(out), { recursive: true });
  rmSync(draft, { recursive: true, force: true });
  log(`${found.kind === "export" ? "restoring" : "copying"} ${source} to ${out}`);
  try {
    if (restore !== undefined)
      await restoreWithBridge(present(bridge, "a bridge"), {
        ...restore,
        file: source,
        program,
        directory: draft,
        log,
        signal,
      });
    else await copyCluster(source, draft);
    writeRecord(draft, record);
    renameDurably(draft, out);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

function warnOfExternalSigners({ out, log }: MigrationPlan): void {
  for (const replica of new ClusterMachines(out).current().replicas.filter(({ signer }) => signer.external))
    log(
      `replica ${memberOf(replica)} waits for its external signer. That signer advances with the copy, and then refuses the original`,
    );
}

/** Starts all replicas with this version of Destiny, and stops them when they agree. */
async function startOnce({ out, log, signal }: MigrationPlan, service: string | undefined): Promise<Genesis> {
  log("starting the replicas with this version of Destiny");
  const lost = new AbortController();
  const cluster = new LocalCluster(out, {
    service,
    onLost: ({ id, logPath }, { reason }) =>
      lost.abort(new Error(`replica ${id} has ended: ${reason} (log: ${logPath})`)),
  });
  const stop = (): void => void cluster.stop(signal.reason);
  signal.throwIfAborted();
  signal.addEventListener("abort", stop);
  try {
    await cluster.start();
    await awaitSameSlot({ machines: cluster.machines, log, signal: AbortSignal.any([signal, lost.signal]) });
    return cluster.genesis;
  } finally {
    signal.removeEventListener("abort", stop);
    await cluster.stop();
  }
}
