// Reads what `destiny migrate --check` needs to know of a path. It writes nothing there.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { errorText } from "@destiny/core/kernel/thrown";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { storeFolderOf } from "@destiny/node/configuration/older-folder";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import type { Genesis } from "@destiny/node/genesis/genesis";
import {
  type BridgeCause,
  causesForBridge,
  type ExecutedData,
  runsOwnService,
  type VersionRules,
  versionIn,
} from "@destiny/node/genesis/older-data";
import { hashedCollectionIn } from "@destiny/node/store/hashed-state";
import { peekAtStore } from "@destiny/node/store/peek";
import { describeService } from "@destiny/runtime/program/program";
import { looksLikeExport, readExportFile } from "../export/export-file.ts";
import { readBeginning } from "../history/beginning.ts";
import { HistoryEpochs } from "../history/history-epochs.ts";
import { fileName } from "../history/page-files.ts";
import { ScratchNodes } from "../history/scratch-nodes.ts";
import { ClusterMachines } from "../local/cluster-machines.ts";
import { fetchStatus } from "../local/fetch-status.ts";
import { FOLLOWED_FOLDER } from "../mirror/mirror-cluster.ts";
import { peekAtSavedEpoch } from "../mirror/saved-state.ts";
import { keptProgramOf, memberFolders, programOfReplicas } from "./members.ts";
import { readProgramFacts } from "./program-facts.ts";
import { showsEarlierRules } from "./steps.ts";

/** What lies at a path, and why it needs the bridge. */
export interface Findings {
  readonly kind: "cluster" | "replica" | "export" | "history" | "mirror";
  /** From the genesis on. */
  readonly epochs: readonly Genesis[];
  readonly causes: readonly BridgeCause[];
  /** Why the rules of a user's service are not known; undefined if they are, and for the store. */
  readonly unknownRules?: string | undefined;
  /** The replicas of a cluster's folder that have missed a change, and still stand in an epoch that needs the bridge. */
  readonly behind?: readonly string[];
}

type Rules = Pick<Findings, "causes" | "unknownRules">;

/** Examines a cluster, a replica's folder, an export, a history or a mirror. Throws {@link ConfigurationError}. */
export function examine(path: string, program: string | undefined): Promise<Findings> {
  const has = (name: string): boolean => existsSync(join(path, name));
  if (looksLikeExport(path)) return examineExport(path, program);
  if (has(FILES.settings)) return examineReplicas("replica", readEpochs(path), [path], program);
  if (has(CLUSTER_FILES.genesis)) return examineCluster(path, program);
  if (has(fileName(1))) return examineHistory("history", path, 0, program);
  const state = [path, `${path}-state`].find((each) => existsSync(join(each, FOLLOWED_FOLDER)));
  if (state !== undefined) return examineMirror(state, program);
  throw new ConfigurationError(
    `${path} ${existsSync(path) ? "is no data that a migration concerns" : "does not exist"}: ` +
      "name the folder of a cluster or a replica, an export, a history, or a mirror's file or --state folder",
  );
}

async function examineCluster(directory: string, program: string | undefined): Promise<Findings> {
  const machines = new ClusterMachines(directory);
  const folders = memberFolders(machines);
  const found = await examineReplicas("cluster", machines.epochs(), folders, program);
  if (found.causes.length > 0) return found;
  const causesOf = (folder: string): BridgeCause[] => causesForBridge({ epoch: readEpochs(folder).at(-1) });
  const behind = folders.filter((folder) => causesOf(folder).length > 0);
  return { ...found, behind };
}

async function examineReplicas(
  kind: "cluster" | "replica",
  epochs: readonly Genesis[],
  folders: readonly string[],
  given: string | undefined,
): Promise<Findings> {
  const epoch = present(epochs.at(-1), "the genesis");
  const remembered = programOfReplicas(folders);
  const isGone = remembered === undefined || !existsSync(remembered);
  const program = given ?? (isGone ? keptProgramOf(folders, epoch) : undefined) ?? remembered;
  const hasService = runsOwnService(epoch) || (epoch.service === undefined && program !== undefined);
  const rules = hasService ? await rulesOf(epochs, program) : { causes: [] };
  const stored: ExecutedData[] = [];
  for (const folder of folders) stored.push(await storedBy(folder, runsOwnService(epoch)));
  const causes = [...causesForBridge({ epoch }), ...rules.causes, ...stored.flatMap(causesForBridge)];
  return { kind, epochs, ...rules, causes: firstOfEachKind(causes) };
}

/** The store of a running replica cannot be read, so its status tells whether collections still move. */
async function storedBy(folder: string, hasCollections: boolean): Promise<ExecutedData> {
  try {
    return (await peekAtStore(storeFolderOf(folder), hasCollections)) ?? {};
  } catch (error) {
    const { status, http } = readSettings(join(folder, FILES.settings)).listen;
    const address = status ?? http;
    const report = address && (await fetchStatus(address).catch(() => null));
    if (!report) throw error;
    return { hashedCollection: report.conversions?.find((each) => "move" in each)?.collection };
  }
}

async function examineExport(file: string, program: string | undefined): Promise<Findings> {
  const { epochs, genesis } = await readExportFile(file, { isPreview: true });
  if (!runsOwnService(genesis)) return { kind: "export", epochs, causes: [] };
  const rules = await rulesOf(epochs, program);
  const nodes = new ScratchNodes();
  try {
    await readExportFile(file, { sink: (record) => nodes.add(record) });
    const hashedCollection = hashedCollectionIn(nodes, nodes.end - 1, digestOf);
    return {
      kind: "export",
      epochs,
      ...rules,
      causes: [...rules.causes, ...causesForBridge({ hashedCollection })],
    };
  } finally {
    await nodes.close();
  }
}

async function examineMirror(state: string, program: string | undefined): Promise<Findings> {
  return examineHistory("mirror", join(state, FOLLOWED_FOLDER), await peekAtSavedEpoch(state), program);
}

/** `first` is the first epoch that has yet to be executed. */
async function examineHistory(
  kind: "history" | "mirror",
  dir: string,
  first: number,
  program: string | undefined,
): Promise<Findings> {
  const history = new HistoryEpochs(readBeginning(dir, undefined).identity);
  const finding = await history.read(dir);
  if (finding !== null) throw new ConfigurationError(`${dir} is damaged: run destiny audit ${dir}`);
  const epochs = history.all;
  const rules = runsOwnService(history.at(first))
    ? await rulesOf(epochs.slice(0, first + 1), program)
    : { causes: [] };
  const causes = [...epochs.slice(first).flatMap((epoch) => causesForBridge({ epoch })), ...rules.causes];
  return causes.length === 0 ? { kind, epochs, ...rules } : { kind, epochs, causes: firstOfEachKind(causes) };
}

/** The rules of the version that runs in the last of `epochs`. No code runs that the data itself carries. */
async function rulesOf(epochs: readonly Genesis[], program: string | undefined): Promise<Rules> {
  const epoch = present(epochs.at(-1), "the genesis");
  const service = describeService(epoch.service ?? null);
  const version = program === undefined ? "no program is known" : await versionOf(program, epoch);
  if (typeof version !== "string")
    return { causes: causesForBridge({ epoch, version }).filter(({ kind }) => kind === "rules") };
  if (showsEarlierRules(epochs)) return { causes: [{ kind: "rules", text: `${service} has earlier rules` }] };
  const isOpen = causesForBridge({ epoch, version: {} }).some(({ kind }) => kind === "rules");
  return { causes: [], unknownRules: isOpen ? version : undefined };
}

/** The version of an epoch in a program, or else why it is not found. */
async function versionOf(program: string, epoch: Genesis): Promise<VersionRules | string> {
  try {
    const { versions } = await readProgramFacts(program);
    return versionIn(epoch, versions) ?? `${program} lacks ${describeService(epoch.service ?? null)}`;
  } catch (error) {
    return errorText(error);
  }
}

function firstOfEachKind(causes: readonly BridgeCause[]): BridgeCause[] {
  return causes.filter((cause) => causes.find(({ kind }) => kind === cause.kind) === cause);
}
