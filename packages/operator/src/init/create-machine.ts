import { join, resolve } from "node:path";
import type { MemberAddresses } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { planAddresses } from "@destiny/node/configuration/addresses";
import { readEpochs, saveHandover } from "@destiny/node/configuration/chain-files";
import { NEXT_FOLDER, readNextKeys, writeNextFolder } from "@destiny/node/configuration/machine-keys";
import { CARD_FILE, type MemberCard } from "@destiny/node/configuration/member-card";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { FILES } from "@destiny/node/configuration/replica-files";
import { newSettings } from "@destiny/node/configuration/replica-settings";
import { writeServiceMemory } from "@destiny/node/configuration/service-memory";
import { ignoreFolder } from "@destiny/node/files/git-ignore";
import { toJsonText, writeNewFile } from "@destiny/node/files/secret-file";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { SignerCard } from "@destiny/signer/card";
import { drawKeys, type MachineOwner } from "./draw-keys.ts";
import type { ClusterPlan } from "./init-cluster.ts";
import { writeNewFolder } from "./new-folder.ts";

/** What a new machine must know of its cluster. `fetchCluster` gets it from the members. */
export interface KnownCluster {
  /** The configuration of epoch 0. */
  readonly genesis: Genesis;
  /** The verified handovers, encoded. The handover at index i ends epoch i. */
  readonly handovers: readonly Uint8Array[];
}

/** Where a new machine and its signer are. The optional fields mean what they mean for a new cluster. */
export interface MachinePlace
  extends Pick<
    ClusterPlan,
    "directory" | "basePort" | "http" | "status" | "origins" | "relayOnly" | "logLevel"
  > {
  /** As in `replica.json`. */
  readonly tokenFile?: string | undefined;
  /** The name or IP address under which the others reach the machine. */
  readonly host: string;
  /** The card of the machine's external signer. Without one, the machine gets an embedded signer. */
  readonly signer?: SignerCard | undefined;
}

/** The specification of a new machine of a running cluster. */
export interface MachinePlan extends MachinePlace, MachineOwner, Pick<ClusterPlan, "program"> {
  readonly cluster: KnownCluster;
}

/** The result of generating a machine's keys: the card with the public keys, and its file. */
export interface DrawnKeys {
  readonly card: MemberCard;
  /** The path of the card's file. */
  readonly cardPath: string;
}

/**
 * Makes the folder of a machine that is no member yet. It is a replica's folder whose `replica.json` has no
 * `id`, with the card beside it. Throws {@link ConfigurationError}, and then leaves no files.
 */
export async function createMachine(plan: MachinePlan): Promise<DrawnKeys> {
  const directory = resolve(plan.directory);
  const card = await writeNewFolder(directory, FILES.settings, (draft) => writeMachine(draft, plan));
  return { card, cardPath: join(directory, CARD_FILE) };
}

/**
 * Writes the `replica.json` of a machine that has no number yet, and returns the addresses under which others
 * reach the machine.
 */
export async function writeSettings(folder: string, plan: MachinePlace): Promise<MemberAddresses> {
  const {
    host,
    basePort,
    http = "loopback",
    status,
    origins = [],
    relayOnly,
    tokenFile,
    logLevel = "info",
  } = plan;
  const planned = await planAddresses({ hosts: [host], basePort, http, status });
  const { listen, reached } = present(planned[0], "the addresses of one host");
  ignoreFolder(folder);
  const settings = newSettings({ listen, logLevel, origins, relayOnly, tokenFile });
  writeNewFile(join(folder, FILES.settings), toJsonText(settings), 0o644);
  return reached;
}

async function writeMachine(folder: string, plan: MachinePlan): Promise<MemberCard> {
  const { cluster, program } = plan;
  const reached = await writeSettings(folder, plan);
  writeNewFile(join(folder, FILES.genesis), toJsonText(cluster.genesis), 0o644);
  for (const [ended, handover] of cluster.handovers.entries()) saveHandover(folder, ended + 1, handover);
  const current = present(readEpochs(folder).at(-1), "a cluster has an epoch");
  if (program !== undefined)
    writeServiceMemory(folder, { service: current.service ?? null, program: resolve(program) });
  return drawKeys(folder, current, reached, plan);
}

/**
 * Generates a member's keys for `rotate` into `next/` of its folder, with its present addresses. Keys that are
 * already there are kept and returned, because a pending change may name them. Throws
 * {@link ConfigurationError}.
 */
export async function drawNextKeys(
  folder: string,
  signer?: SignerCard,
): Promise<DrawnKeys & { readonly member: number; readonly isNew: boolean }> {
  const { directory, genesis, epochs, self, member } = loadReplicaConfiguration(folder);
  if (genesis !== epochs.at(-1)) {
    throw new ConfigurationError(
      `the replica in ${directory} is no longer a member: make a new machine with destiny keys and a new folder`,
    );
  }
  const found = readNextKeys(directory)?.card;
  if (found === undefined && signer === undefined && self.signer.external) {
    throw new ConfigurationError(
      `replica ${member} has an external signer, so its next keys need a new one: make it with destiny signer new, and name its card with --signer`,
    );
  }
  if (found !== undefined && signer !== undefined && found.signer.identityKey !== signer.identityKey) {
    throw new ConfigurationError(
      `${join(directory, NEXT_FOLDER)} has next keys with another signer: use those, or delete that folder if no pending change names them`,
    );
  }
  const card =
    found ?? (await writeNextFolder(directory, (draft) => drawKeys(draft, genesis, self, { signer })));
  return { card, cardPath: join(directory, NEXT_FOLDER, CARD_FILE), member, isNew: found === undefined };
}
