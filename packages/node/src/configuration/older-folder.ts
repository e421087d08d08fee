// Finds out whether a replica's folder needs the bridge, and writes nothing into it.
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { parametersOf } from "../genesis/genesis.ts";
import {
  causesForBridge,
  type ExecutedData,
  refuseOlderData,
  runsOwnService,
  type VersionRules,
  versionIn,
} from "../genesis/older-data.ts";
import { dataPath, logPath } from "../store/file/layout.ts";
import { readEpochs } from "./chain-files.ts";
import { FILES } from "./replica-files.ts";
import { readSettings } from "./replica-settings.ts";

/** The folder of a replica's store. Throws `ConfigurationError`. */
export function storeFolderOf(directory: string): string {
  return resolve(directory, readSettings(join(directory, FILES.settings)).data);
}

/** Whether a replica's folder has a store. Throws `ConfigurationError`. */
export function hasStore(directory: string): boolean {
  return existsSync(dataPath(storeFolderOf(directory)));
}

/**
 * Throws `OlderDataError` if a replica's folder needs the bridge. `versions` are those of its program, if that is
 * known. A store that cannot be read passes, so that whoever opens it reports why.
 */
export async function refuseOlderFolder(
  directory: string,
  versions: readonly VersionRules[] = [],
): Promise<void> {
  const epoch = present(readEpochs(directory).at(-1), "the genesis");
  const known: ExecutedData = { epoch, version: versionIn(epoch, versions) };
  const dir = storeFolderOf(directory);
  // Only this version raises a cluster further, and it has then accepted the state.
  const mayBeHashed = runsOwnService(epoch) && parametersOf(epoch).featureLevel === OLDEST_FEATURE_LEVEL;
  // Reading takes time in a large store, and the older formats have no folder for the log.
  const reads = causesForBridge(known).length === 0 && (mayBeHashed || !existsSync(logPath(dir)));
  if (!reads) return refuseOlderData(directory, known);
  // `destiny up` usually loads no store.
  const { peekAtStore } = await import("../store/peek.ts");
  refuseOlderData(directory, { ...(await peekAtStore(dir, mayBeHashed).catch(() => undefined)) });
}
