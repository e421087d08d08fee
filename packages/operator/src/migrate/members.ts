// The replicas in a cluster's folder, and the program that they run.
import { existsSync } from "node:fs";
import { rememberedProgram } from "@destiny/node/configuration/service-memory";
import type { ClusterMachines } from "../local/cluster-machines.ts";

/** The folders of the newest epoch's members, as far as the cluster's folder has them. */
export function memberFolders(machines: ClusterMachines): string[] {
  return machines.current().replicas.flatMap((replica) => machines.folderOf(replica) ?? []);
}

/** The program that one of these replicas remembers, also if its file is gone; undefined for the store. */
export function programOfReplicas(folders: readonly string[]): string | undefined {
  const programs = folders.flatMap((folder) => rememberedProgram(folder) ?? []);
  return programs.find((path) => existsSync(path)) ?? programs[0];
}
