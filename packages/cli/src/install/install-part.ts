import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { readClusterFile } from "@destiny/client/cluster-file";
import { readClientId } from "@destiny/node/configuration/key-files";
import { readSealingFile } from "@destiny/node/configuration/sealing-file";
import { readText } from "@destiny/system/files/read-text";
import { renameDurably } from "@destiny/system/files/replace-file";
import { createDurably } from "@destiny/system/files/writing";
import { Failure, UsageError } from "../output/failure.ts";
import { readAuditorKey } from "./backup-key.ts";
import { checkProject, PACKAGES, stageCode, switchCode } from "./code.ts";
import { configurePart, type PartSettings } from "./configure-part.ts";
import type { InstallPlan } from "./install-replica.ts";
import { ownPackagesIn } from "./own-packages.ts";
import { type Part, type PartOptions, readPart } from "./parts.ts";
import { draftOf, giveTo, PLACES, runTool, USERS } from "./system.ts";
import { epochsOfInstalled } from "./trusted-epochs.ts";
import { createUsers, restartParts, type Systemctl, UNITS, writeBelow, writeUnit } from "./units.ts";

/** A wrong setting ends a program within this time, unless its machine is very slow. */
const WATCH_MILLIS = 8_000;
const POLL_MILLIS = 250;

/** What to install beside a cluster. */
export interface PartPlan
  extends PartOptions,
    PartSettings,
    Pick<InstallPlan, "project" | "root" | "systemctl" | "auditorKey"> {
  readonly connect?: string | undefined;
}

/** The result of an installation. Paths are without the root. */
interface InstalledPart extends Pick<Part, "unit" | "folder" | "alert"> {
  readonly settings: string;
  readonly state: "running" | "stopped";
}

/**
 * Installs or updates a gateway, follower or mirror, and leaves a replica on this machine running. All checks come
 * before the first change.
 */
export async function installPart(plan: PartPlan): Promise<InstalledPart> {
  const { project, root, systemctl } = plan;
  const code = join(root, PLACES.code);
  const hasReplica = existsSync(join(root, PLACES.units, UNITS.replica));
  checkProject(project, code);
  const part = readPart(plan);
  checkNoKeyIsLost(plan, part);
  const description = readDescription(plan, hasReplica);
  const key = await readKey(plan, hasReplica);
  if (hasReplica) await checkBesideReplica(plan);
  else stageCode(project, { packages: ownPackagesIn(project), files: new Map() }, code);

  createUsers(root);
  writeBelow(root, PLACES.description, description);
  if (key !== undefined) writeBelow(root, PLACES.backupKey, key, 0o600);
  if (plan.part === "gateway") writeGatewayFiles(plan, part, description);
  else giveKeysToReader(root, part);
  const settings = configurePart(plan, part);
  const { unit, folder, alert } = part;
  writeUnit(root, unit, unit.replace(/@[^.]*/, "@"));
  runTool("systemctl", `--root=${root}`, "enable", unit);
  systemctl?.("daemon-reload");
  if (!hasReplica) {
    if (root === "/") runTool("sync", "-f", draftOf(code));
    switchCode(code);
    restartParts(systemctl);
  }
  if (systemctl !== undefined) await restart(unit, systemctl);
  return { unit, folder, settings, alert, state: systemctl === undefined ? "stopped" : "running" };
}

/** All units share the replica's code, which only the replica's installation replaces. */
async function checkBesideReplica({ project, root, key }: PartPlan): Promise<void> {
  const [own, installed] = [project, join(root, PLACES.code)].map((folder) => {
    const manifest = join(folder, PACKAGES, "destiny/package.json");
    return existsSync(manifest) ? JSON.parse(readFileSync(manifest, "utf8")).version : "unknown";
  });
  if (own !== installed)
    throw new UsageError(
      `this project has Destiny ${own}, and the replica has ${installed}: first repeat destiny install for the replica`,
    );
  if (key === undefined) return;
  const { epochs } = await epochsOfInstalled(root, undefined);
  if (epochs.newest.administrators?.keys.includes(readClientId(key)))
    throw new UsageError(
      `${key} is an administrator's key, which must not stay on a server: give --key the key of a client`,
    );
}

function readDescription({ root, connect }: PartPlan, hasReplica: boolean): string {
  const installed = join(root, PLACES.description);
  if (connect !== undefined && hasReplica)
    throw new UsageError("this machine's replica names the cluster: leave out --connect");
  if (connect === undefined && !existsSync(installed))
    throw new UsageError("this machine has no replica: name the cluster's client.json with --connect");
  const clusterIn = (path: string): string => readClusterFile(path, "copy it from an administrator").cluster;
  const cluster = clusterIn(connect ?? installed);
  if (existsSync(installed) && clusterIn(installed) !== cluster)
    throw new UsageError(
      `${connect} is of another cluster than ${installed}: first remove that file and the units that use it`,
    );
  return readText(connect ?? installed, "copy it from an administrator");
}

/** The text of an auditor's key that is yet to be installed. Only a replica's epoch says whose key it is. */
async function readKey(plan: PartPlan, hasReplica: boolean): Promise<string | undefined> {
  const { root, part, auditorKey } = plan;
  if (auditorKey === undefined) {
    if (part === "gateway" || existsSync(join(root, PLACES.backupKey))) return undefined;
    throw new UsageError(`a ${part} reads the history: give --auditor-key the key of an auditor`);
  }
  if (hasReplica)
    return readAuditorKey(
      plan,
      join(root, PLACES.replica),
      (await epochsOfInstalled(root, undefined)).epochs.newest,
    );
  readClientId(auditorKey);
  return readText(auditorKey, "name the key of an auditor");
}

/** The installed file may have the only copy of a key, if that key was generated there. */
function checkNoKeyIsLost({ root, part }: PartPlan, { folder, sealingKeys }: Part): void {
  const path = join(root, part === "gateway" ? join(folder, "sealing.key") : PLACES.sealingKey);
  if (sealingKeys === undefined || !existsSync(path)) return;
  if (readSealingFile(path).identities.every((identity) => sealingKeys.includes(identity))) return;
  throw new UsageError(
    `${path} has a sealing key that the new file lacks: put the lines of both files into the new one`,
  );
}

function giveKeysToReader(root: string, { sealingKeys }: Part): void {
  giveTo(USERS.backup, root, PLACES.backupKey);
  if (sealingKeys === undefined) return;
  writeBelow(root, PLACES.sealingKey, sealingKeys, 0o600);
  giveTo(USERS.backup, root, PLACES.sealingKey);
}

/** The gateway's user may have put links into its folder. So files are written elsewhere, and renamed, which follows no link. */
function writeGatewayFiles(
  { root, connect }: PartPlan,
  { folder, files, sealingKeys }: Part,
  description: string,
): void {
  const target = join(root, folder);
  const draft = draftOf(join(root, folder));
  // A gateway keeps its own description up to date.
  const keepsOwn = connect === undefined && existsSync(join(target, "client.json"));
  const all = {
    ...files,
    ...(sealingKeys && { "sealing.key": sealingKeys }),
    ...(!keepsOwn && { "client.json": description }),
  };
  mkdirSync(join(root, PLACES.gateways), { recursive: true });
  mkdirSync(target, { recursive: true, mode: 0o700 });
  for (const [name, content] of Object.entries(all)) {
    rmSync(draft, { force: true });
    createDurably(draft, content, 0o600);
    renameDurably(draft, join(target, name));
  }
  giveTo(USERS.gateway, root, folder);
}

async function restart(unit: string, systemctl: Systemctl): Promise<void> {
  systemctl("restart", unit);
  for (let waited = 0; waited < WATCH_MILLIS; waited += POLL_MILLIS) {
    await setTimeout(POLL_MILLIS);
    if (systemctl("show", "--property=SubState", "--value", unit) !== "running")
      throw new Failure(
        `${unit} is installed, and has ended: read why with journalctl -u ${unit}, mend that, and repeat this command`,
      );
  }
}
