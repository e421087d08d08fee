import { resolve } from "node:path";
import { readServiceMemory } from "@destiny/node/configuration/service-memory";
import { describeLaterProgram } from "@destiny/operator/local/describe-program";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { UsageError } from "../output/failure.ts";

/** Throws {@link UsageError} if the program has another service than an existing cluster. */
export async function checkSameService(cluster: LocalCluster, program: string | undefined): Promise<void> {
  const { directory, genesis } = cluster;
  if (program === undefined || genesis.service === undefined) return;
  // Loading a program takes a process, and the replicas check the file that they have run before.
  if (readServiceMemory(cluster.replicaDirectory(0))?.program === resolve(program)) return;
  const { name } = await describeLaterProgram(program);
  if (name === genesis.service.name) return;
  throw new UsageError(
    `the cluster in ${directory} runs the service ${genesis.service.name}, and ${program} has ${name}: take a new --dir, or delete that folder with its data`,
  );
}
