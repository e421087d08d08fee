import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { isNoLongerNeeded } from "@destiny/core/replica/machine/machine-steps";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { Genesis, GenesisReplica } from "../genesis/genesis.ts";
import { NEXT_FOLDER } from "./machine-keys.ts";
import { FILES } from "./replica-files.ts";
import { readSettings } from "./replica-settings.ts";

/** The file that marks the folder of a removed machine. Its text is for the operator. */
const NOTICE_FILE = "removed.txt";
const SIGNER_KEYS_FILE = "signer.json";

/** The part of a replica's configuration that a removal needs. */
interface FormerMember {
  readonly directory: string;
  readonly member: number;
  /** The last epoch of which the machine was a member. */
  readonly genesis: Genesis;
  readonly self: GenesisReplica;
  readonly epochs: readonly Genesis[];
}

/**
 * Whether the machine's last epoch is older than the previous epoch. No member needs to fetch the state from
 * such a machine.
 */
export function leftBeforePreviousEpoch({ genesis, epochs }: FormerMember): boolean {
  return isNoLongerNeeded(genesis.epoch ?? 0, epochs.length - 1);
}

/**
 * Marks a folder as that of a machine that has left the cluster, and then deletes the folder's secret keys.
 */
export function removeMachine({ directory, member, genesis: { epoch = 0 }, self }: FormerMember): void {
  const text =
    `this machine was replica ${member} until epoch ${epoch} ended, and is removed from the cluster. ` +
    `Its secret keys are deleted. ${self.signer.external ? "Stop its external signer, and delete the signer's folder. " : ""}` +
    "To use the machine again, make a new folder with destiny keys";
  replaceFile(join(directory, NOTICE_FILE), `${text}\n`);
  deleteSecrets(directory);
}

/** The sentence that says that the machine of this folder was removed; null if it was not. */
export function removalOf(directory: string): string | null {
  const path = join(directory, NOTICE_FILE);
  return existsSync(path) ? `${directory}: ${readFileSync(path, "utf8").trim()}` : null;
}

/** Deletes the secret keys of a removed machine. A start repeats this, in case a crash has interrupted it. */
export function deleteSecrets(directory: string): void {
  const signer = resolve(directory, readSettings(join(directory, FILES.settings)).signer);
  const own = [FILES.key, FILES.tlsKey, NEXT_FOLDER].map((name) => join(directory, name));
  for (const path of [...own, join(signer, SIGNER_KEYS_FILE)]) rmSync(path, { recursive: true, force: true });
}
