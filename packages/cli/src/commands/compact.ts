import { join, resolve } from "node:path";
import { LocalCluster } from "@destiny/node/cluster/local-cluster";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { FILES, loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { compactReplica } from "@destiny/node/host/compact-replica";
import { isThere } from "@destiny/system/files/read-text";
import { Command } from "commander";
import { UsageError } from "../output/failure.ts";
import { printJson, printLine } from "../output/print.ts";
import { jsonOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny compact cluster/replica-0     one stopped replica, while the others serve
  destiny compact cluster               all replicas of a stopped cluster

Copies the state and the live log into new files, which replace the old ones. The disk needs room for the copy. The history for peers
that lag is dropped; they fetch the state instead. It is safe to interrupt.`;

/** `destiny compact`: gives the unused space of stopped replicas back to the file system. */
export function compactCommand(): Command {
  return new Command("compact")
    .description("shrink the files of a stopped replica, or of all replicas of a stopped cluster")
    .argument("<folder>", "the folder of a replica or of a cluster")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(compact);
}

async function compact(folder: string, { json }: { readonly json?: true }): Promise<void> {
  const replicas: object[] = [];
  for (const directory of replicaFolders(folder)) {
    const configuration = loadReplicaConfiguration(directory);
    const { bytesBefore, bytesAfter } = await compactReplica(configuration);
    replicas.push({ replica: configuration.id, bytesBefore, bytesAfter });
    if (!json) printLine(`replica ${configuration.id}: ${inMb(bytesBefore)} before, ${inMb(bytesAfter)} now`);
  }
  if (json) printJson({ replicas });
}

function replicaFolders(folder: string): readonly string[] {
  const directory = resolve(folder);
  if (isThere(join(directory, FILES.settings))) return [directory];
  if (!isThere(join(directory, CLUSTER_FILES.genesis)))
    throw new UsageError(`${folder} is not the folder of a replica or of a cluster`);
  const cluster = new LocalCluster(directory);
  return cluster.genesis.replicas.map(({ id }) => cluster.replicaDirectory(id));
}

function inMb(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
