import { rmSync } from "node:fs";
import { join } from "node:path";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { toHex } from "@destiny/core/wire/hex";
import { FILES } from "@destiny/node/configuration/replica-files";
import { toJsonText } from "@destiny/node/files/secret-file";
import { describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { refuseOlderData } from "@destiny/node/genesis/older-data";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { acceptGenesis } from "@destiny/operator/founding/accept";
import { reviewGenesis } from "@destiny/operator/founding/review";
import { readBeginning } from "@destiny/operator/history/beginning";
import { FindingError } from "@destiny/operator/history/finding";
import { checkPinnedProgram } from "@destiny/operator/init/pinned-program";
import { describeLaterProgram } from "@destiny/operator/local/describe-program";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { allWarnings } from "../founding/describe-genesis.ts";
import { UsageError } from "../output/failure.ts";
import { backupWarnings, installAuditorKey, readAuditorKey } from "./backup-key.ts";
import { chooseCode } from "./choose-code.ts";
import { checkOutsideCode, checkProject, stageCode, switchCode } from "./code.ts";
import { configurePart } from "./configure-part.ts";
import { FOLLOWER } from "./parts.ts";
import { findReplica, moveReplica } from "./replica-folder.ts";
import { draftOf, giveTo, PLACES, runTool, USERS } from "./system.ts";
import { epochsOfInstalled, epochsOfNew, keepEpochs } from "./trusted-epochs.ts";
import {
  createUsers,
  restartParts,
  type Systemctl,
  startUnits,
  UNITS,
  writeAlerts,
  writeBelow,
  writeUnits,
} from "./units.ts";

/** What to install. The optional paths are the options of `destiny install`. */
export interface InstallPlan {
  /** The real path of the folder that has `node_modules`. */
  readonly project: string;
  /** The absolute path that stands for `/`. */
  readonly root: string;
  /** Undefined if no system runs from `root`. */
  readonly systemctl?: Systemctl | undefined;
  /** Gets each warning. Those about the genesis come before anything changes. */
  readonly warn?: (warning: string) => void;
  readonly config?: string | undefined;
  readonly genesis?: string | undefined;
  readonly cards?: readonly string[] | undefined;
  readonly program?: string | undefined;
  readonly auditorKey?: string | undefined;
  /** False for an installation without a follower. */
  readonly follower?: boolean | undefined;
}

/** The result of an installation. */
export interface Installed {
  /** The cluster's identity in hex. */
  readonly identity: string;
  /** False if the replica was installed before. */
  readonly isNew: boolean;
  readonly units: readonly string[];
  readonly warnings: readonly string[];
  readonly state: "running" | "starting" | "stopped";
}

/**
 * Installs a replica with its backup and its follower, or updates them. All checks come before the first change, and another
 * call completes an interrupted one.
 */
export async function installReplica(plan: InstallPlan): Promise<Installed> {
  const { project, root, program, systemctl, follower = true } = plan;
  const code = join(root, PLACES.code);
  const target = join(root, PLACES.replica);
  checkProject(project, code);
  const folder = findReplica(plan.config, target);
  checkOutsideCode(folder, code);
  const isNew = folder !== target;
  const trusted = await (isNew ? epochsOfNew(folder, plan.genesis) : epochsOfInstalled(root, plan.genesis));
  const { epochs, isAccepted } = trusted;
  const current = epochs.newest;
  // The installed replica may be running, so only its epoch can be checked.
  refuseOlderData(folder, { epoch: current });
  const warnings = await reviewNamed(plan);
  await checkProgram(current, program, isAccepted);
  const chosen = await chooseCode(plan, current);
  const key = readAuditorKey(plan, folder, current);
  if (follower) checkHistoryFolder(join(root, PLACES.history), current);

  if (!isAccepted) await acceptGenesis({ genesis: current, directory: folder });
  createUsers(root);
  stageCode(project, chosen, code);
  if (root === "/") runTool("sync", "-f", draftOf(code));
  installAuditorKey(root, key);
  for (const warning of backupWarnings(root, current)) {
    warnings.push(warning);
    plan.warn?.(warning);
  }
  if (isNew && plan.auditorKey === undefined) rmSync(join(folder, FILES.auditorKey), { force: true });
  keepEpochs(root, trusted, isNew);
  writeBelow(root, PLACES.description, toJsonText(clusterDescriptionToJson(describeEpochs(epochs.all))));
  const units = writeUnits(root, chosen.program, follower);
  if (follower) configurePart({ root, part: "follower" }, FOLLOWER);
  writeAlerts(root);
  systemctl?.("daemon-reload");
  systemctl?.("stop", UNITS.replica);
  switchCode(code);
  if (isNew) moveReplica(folder, target);
  giveTo(USERS.replica, root, PLACES.replica);
  restartParts(systemctl);
  const installed = { identity: toHex(clusterOf(current)), isNew, units, warnings };
  if (systemctl === undefined) return { ...installed, state: "stopped" };
  return { ...installed, state: (await startUnits(root, units, systemctl)) ? "running" : "starting" };
}

/** After a restore, the follower could not continue the former cluster's history. */
function checkHistoryFolder(folder: string, epoch: Genesis): void {
  try {
    readBeginning(folder, clusterOf(epoch));
  } catch (error) {
    if (error instanceof FindingError && error.finding.kind === "cluster")
      throw new UsageError(`${folder} has the history of another cluster: move that folder aside`);
  }
}

/** Compares the named genesis with the cards, and gives the warnings of `destiny accept`. */
async function reviewNamed({ genesis: file, cards, warn }: InstallPlan): Promise<string[]> {
  if (file === undefined) {
    if (cards === undefined) return [];
    throw new UsageError("--cards are compared with a genesis: name it with --genesis");
  }
  const genesis = readGenesis(file);
  if (cards !== undefined) await reviewGenesis(genesis, { cards });
  const warnings = allWarnings(genesis, undefined, cards);
  for (const warning of warnings) warn?.(warning);
  return warnings;
}

/** Refuses code with which the replica would not start. A later version waits for its upgrade. */
async function checkProgram(epoch: Genesis, program: string | undefined, mayBeLater: boolean): Promise<void> {
  const { service } = epoch;
  const found = program === undefined ? KEY_VALUE : await describeLaterProgram(program);
  if (service === undefined) return;
  if (service.name !== found.name)
    throw new UsageError(`the cluster runs ${describeService(service)}: name its module with --program FILE`);
  if (program !== undefined && (!mayBeLater || isSameService(service, found)))
    checkPinnedProgram(epoch, program);
}
