import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readClientKey, readReplicaKey, writeClientKey } from "@destiny/node/configuration/key-files";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { FILES } from "@destiny/node/configuration/replica-files";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import { describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { administratorsOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { isThere } from "@destiny/system/files/read-text";
import { replaceJsonFile } from "./change-file.ts";
import type { AdministratorKeys } from "./intent.ts";
import type { Survey } from "./survey.ts";

const SEED_BYTES = 32;

/** The seed of the host key in a machine's folder. Throws {@link ConfigurationError}. */
export function hostSeedOf(folder: string): Uint8Array {
  return fromHex(readReplicaKey(join(folder, FILES.key)).hostSeed);
}

/**
 * Reads the key that submits a change: a client's key file, or the gateway's key in a replica's folder. Every
 * list has the gateways, so a change can be submitted when all clients' keys are lost or misused. Throws
 * {@link ConfigurationError}.
 */
export function readSubmitterKey(path: string): Uint8Array {
  if (!hasFile(path, FILES.key)) return readClientKey(path);
  return fromHex(readReplicaKey(join(path, FILES.key)).gatewaySeed);
}

/**
 * The approving keys that lie beside `client.json`: `admin.key`, or the host keys in the replicas' folders if
 * the cluster has no administrators.
 */
export function seedsAtHand({ clientFile, current }: Survey): Uint8Array[] {
  const directory = dirname(clientFile);
  const own = hasFile(directory, CLUSTER_FILES.adminKey) ? [join(directory, CLUSTER_FILES.adminKey)] : [];
  const hosts = machineFolders(directory).filter((folder) => hasFile(folder, FILES.key));
  const seeds = current.administrators ? own.map(readClientKey) : hosts.map(hostSeedOf);
  const { keys } = administratorsOf(current);
  return seeds.filter((seed) => keys.includes(publicKeyOf(seed)));
}

/** The administrator that the first change of a cluster without administrators names. */
export interface FirstAdministrator {
  readonly administrators: AdministratorKeys;
  readonly path: string;
  /** Writes the key if it is new. */
  save(): void;
}

/** The key in a file, by default `admin.key` beside `client.json`; a new key if there is no such file. */
export function firstAdministrator({ clientFile }: Survey, file?: string): FirstAdministrator {
  const path = file ?? join(dirname(clientFile), CLUSTER_FILES.adminKey);
  const isNew = file === undefined && !isThere(path);
  const seed = isNew ? randomBytes(SEED_BYTES) : readClientKey(path);
  return {
    administrators: { keys: [publicKeyOf(seed)], threshold: 1 },
    path,
    save: () => void (isNew && writeClientKey(path, toHex(seed))),
  };
}

/**
 * The key that submits a change: the given one, a new one if the cluster admits anyone, or else the first
 * that the cluster lists of `client.key`, the approving keys and `admin.key`. Throws
 * {@link ConfigurationError}.
 */
export function submitterSeed(
  survey: Survey,
  given?: Uint8Array,
  approving: readonly Uint8Array[] = [],
): Uint8Array {
  const {
    clientFile,
    current: { admission },
  } = survey;
  const admits = policyTestOf(admission);
  const isListed = (seed: Uint8Array): boolean => admits(publicKeyOf(seed));
  if (given !== undefined && isListed(given)) return given;
  if (admission.type === "anyone") return randomBytes(SEED_BYTES);
  const beside = join(dirname(clientFile), CLUSTER_FILES.clientKey);
  if (given !== undefined) throw unlistedSubmitterError("the change", true);
  const own = isThere(beside) ? [readClientKey(beside)] : [];
  const seed = [...own, ...approving].find(isListed) ?? seedsAtHand(survey).find(isListed);
  if (seed !== undefined) return seed;
  throw unlistedSubmitterError("the change", false);
}

/** The error of an administrator's command that has no key with which it may submit. */
export function unlistedSubmitterError(what: string, hasClientKey: boolean): ConfigurationError {
  return new ConfigurationError(
    `only a client that the cluster lists can submit ${what}, and ` +
      (hasClientKey
        ? "the key of --client-key is not listed: name another"
        : "an administrator is not a client by itself: add --client-key FILE with the key of a listed client, or with a replica's folder"),
  );
}

/**
 * Rewrites `client.json` if it describes an earlier epoch than the last of `epochs`. Throws {@link
 * ConfigurationError}.
 */
export function updateClientFile(path: string, epochs: readonly Genesis[]): void {
  const { epoch = 0 } = isThere(path) ? readClusterFile(path, "restore it") : {};
  if (epoch >= epochs.length - 1) return;
  try {
    replaceJsonFile(path, clusterDescriptionToJson(describeEpochs(epochs)));
  } catch (error) {
    throw new ConfigurationError(`epoch ${epochs.length - 1} is in force, but ${(error as Error).message}`);
  }
}

/** Whether the folder has the file. Also false if this user has no permission to enter the folder. */
function hasFile(folder: string, name: string): boolean {
  return existsSync(join(folder, name));
}
