// The replicas in a cluster's folder, and the program that they run.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { gatewayAccessOf } from "@destiny/node/configuration/gateway-access";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { rememberedProgram } from "@destiny/node/configuration/service-memory";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { keptFile, keptNameOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import { readCodeFile } from "@destiny/system/files/code-file";
import type { KeylessPorts } from "../changes/review/open-settings.ts";
import type { ClusterMachines } from "../local/cluster-machines.ts";

/** The folders of the newest epoch's members, as far as the cluster's folder has them. */
export function memberFolders(machines: ClusterMachines): string[] {
  return machines.current().replicas.flatMap((replica) => machines.folderOf(replica) ?? []);
}

/** What the members' folders say about their HTTP ports. */
export function keylessPortsIn(machines: ClusterMachines): KeylessPorts {
  const entries = machines.current().replicas.map((replica) => {
    const folder = machines.folderOf(replica);
    const settings = folder ? readSettings(join(folder, FILES.settings)) : undefined;
    return [memberOf(replica), settings && gatewayAccessOf(settings) === "anybody"] as const;
  });
  return new Map(entries);
}

/** The version file that one of these replicas has kept of an epoch's program. Throws `ConfigurationError`. */
export function keptProgramOf(folders: readonly string[], epoch: Genesis): string | undefined {
  const name = keptNameOf(epoch);
  const path =
    name === null ? undefined : folders.map((folder) => join(folder, keptFile(name))).find(existsSync);
  // Root must not run what another user has put there.
  if (path !== undefined) readCodeFile(path);
  return path;
}

/** The program that one of these replicas remembers, also if its file is gone; undefined for the store. */
export function programOfReplicas(folders: readonly string[]): string | undefined {
  const programs = folders.flatMap((folder) => rememberedProgram(folder) ?? []);
  return programs.find((path) => existsSync(path)) ?? programs[0];
}
