import { existsSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { hasHandover, readHandovers } from "@destiny/node/configuration/chain-files";
import type { MemberCard } from "@destiny/node/configuration/member-card";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { rememberedProgram } from "@destiny/node/configuration/service-memory";
import { createMachine } from "../init/create-machine.ts";
import type { ClusterMachines } from "./cluster-machines.ts";

/**
 * Makes the folder of a new machine in a cluster's folder: `replica-N` for member N, or `replica-N.2` and so
 * on if that is taken. The machine gets free ports, and the program, gateway's settings and log level of a
 * present member.
 */
export async function createLocalMachine(
  { directory, machines }: { readonly directory: string; readonly machines: ClusterMachines },
  member: number,
): Promise<{ readonly folder: string; readonly card: MemberCard }> {
  const epochs = machines.epochs();
  const folders = machines.current().replicas.flatMap((replica) => machines.folderOf(replica) ?? []);
  const model =
    folders.find((each) => hasHandover(each, epochs.length - 1)) ?? present(folders[0], "a local member");
  const { origins, relayOnly, tokenFile, logLevel } = readSettings(join(model, FILES.settings));
  let folder = join(directory, `replica-${member}`);
  for (let count = 2; existsSync(folder); count += 1) folder = join(directory, `replica-${member}.${count}`);
  const { card } = await createMachine({
    directory: folder,
    host: "127.0.0.1",
    origins,
    relayOnly,
    tokenFile: tokenFile && relative(folder, resolve(model, tokenFile)),
    logLevel,
    cluster: { genesis: present(epochs[0], "the genesis"), handovers: readHandovers(model) },
    program: rememberedProgram(model),
  });
  return { folder, card };
}
