import { join, resolve, sep } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { createClientKey, readClientKey } from "@destiny/node/configuration/key-files";
import type { Organisation } from "@destiny/node/configuration/member-card";
import { createSealingFile } from "@destiny/node/configuration/sealing-file";
import { ignoreFolder } from "@destiny/node/files/git-ignore";
import { toJsonText, writeNewFile } from "@destiny/node/files/secret-file";
import { readName } from "@destiny/node/genesis/client-names";
import { signWithoutReplica } from "../changes/organisations/card.ts";
import { createMachine, type DrawnKeys, type MachinePlan } from "../init/create-machine.ts";
import { checkAdministratorId } from "../init/draw-keys.ts";
import { writeNewFolder } from "../init/new-folder.ts";
import { createFounder, type FounderPlan } from "./create-founder.ts";

/** The ids of keys that an organisation has already. */
export interface ExistingKeys {
  readonly administrator?: string | undefined;
  /** False for a card without an issuer. */
  readonly issuer?: string | false | undefined;
  readonly sealingKey?: string | undefined;
}

/**
 * Makes the folder of a founder or of a new machine, whose card names an organisation. A second folder,
 * `keysDirectory`, gets what must leave the machine: the client's key, the administrator's key, the issuer's
 * file and the sealing key unless the plan names them, and a copy of the card, whose path is returned. Throws
 * {@link ConfigurationError}.
 */
export async function createOrganisation(
  plan: (FounderPlan | MachinePlan) & ExistingKeys,
  typedName: string,
  keysDirectory: string,
): Promise<DrawnKeys> {
  const name = readName(typedName, "--organisation");
  const keys = resolve(keysDirectory);
  const replica = resolve(plan.directory);
  if (`${keys}${sep}`.startsWith(`${replica}${sep}`) || replica.startsWith(`${keys}${sep}`))
    throw new ConfigurationError(
      `the keys in ${keys} must leave this machine, and ${replica} stays: give --dir and --keys-dir separate folders`,
    );
  const file = cardFileOf(name);
  return await writeNewFolder(keys, file, async (draft) => {
    const organisation = await drawCallers(draft, name, plan);
    const administrator = plan.administrator ?? createClientKey(join(draft, CLUSTER_FILES.adminKey));
    const whole = { ...plan, administrator, organisation };
    const { card } = await ("cluster" in whole ? createMachine(whole) : createFounder(whole));
    writeNewFile(join(draft, file), toJsonText(card), 0o644);
    return { card, cardPath: join(keys, file) };
  });
}

/**
 * Makes the keys of an organisation that runs no replica, and returns the path of its card. No administrator's
 * key is generated, because that key could export all data. Throws {@link ConfigurationError}.
 */
export async function createWithoutReplica(
  plan: ExistingKeys & { readonly cluster: string },
  name: string,
  keysDirectory: string,
): Promise<string> {
  const { cluster, administrator } = plan;
  const file = cardFileOf(name);
  checkAdministratorId(administrator);
  await writeNewFolder(resolve(keysDirectory), file, async (draft) => {
    const organisation = await drawCallers(draft, name, plan);
    const seed = readClientKey(join(draft, CLUSTER_FILES.clientKey));
    const card = signWithoutReplica({ format: 1, cluster, administrator, organisation }, seed);
    writeNewFile(join(draft, file), toJsonText(card), 0o644);
  });
  return join(keysDirectory, file);
}

async function drawCallers(
  folder: string,
  name: string,
  existing: ExistingKeys,
): Promise<Omit<Organisation, "auditor">> {
  ignoreFolder(folder);
  const client = createClientKey(join(folder, CLUSTER_FILES.clientKey));
  const issuer = existing.issuer ?? createIssuerFile(join(folder, CLUSTER_FILES.issuerKey), name);
  const sealingKey =
    existing.sealingKey ?? (await createSealingFile(join(folder, CLUSTER_FILES.sealingKey), name)).recipient;
  return { name, client, ...(issuer && { issuer }), sealingKey };
}

function cardFileOf(name: string): string {
  const words = name.toLowerCase().match(/[\p{L}\p{M}\p{Nd}]+/gu);
  return `${words?.join("-")}.card.json`;
}
