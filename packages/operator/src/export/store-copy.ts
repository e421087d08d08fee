import { accessSync, constants, cpSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { DirectoryLock } from "@destiny/node/store/file/directory-lock";
import { dataPath } from "@destiny/node/store/file/layout";
import type { LogMark } from "@destiny/node/store/file/unit";
import { OldStore } from "@destiny/node/store/open-log";
import { Store } from "@destiny/node/store/store";
import { hasSignerRun, recallMark } from "../offline/stopped-signer.ts";

/** Files of a data folder that an export does not need, or reads in place. */
const UNNEEDED_FILES = /^(audit-\d+\.log|lock|data\.mdb-lock|compacting|attachments|found|spare)$/;

/** An open copy of a replica's store. */
export interface StoreCopy {
  readonly store: Store;
  readonly dir: string;
}

/**
 * Opens a temporary copy of a stopped replica's store, because opening a store and executing its log both
 * write. `parent` is the folder that gets the copy. No signer is started. Throws `ConfigurationError`.
 */
export async function withStoreCopy<T>(
  configuration: ReplicaConfiguration,
  { parent, log }: { readonly parent: string; readonly log: (line: string) => void },
  use: (copy: StoreCopy) => Promise<T>,
): Promise<T> {
  const { dataDirectory, preamble, member, limits } = configuration;
  if (!existsSync(dataPath(dataDirectory)))
    throw new ConfigurationError(`${dataDirectory} has no store: name the folder of a replica that has run`);
  const dir = withCopyAdvice(parent, () => mkdtempSync(join(parent, ".destiny-export-")));
  const remove = (): void => rmSync(dir, { recursive: true, force: true });
  process.once("exit", remove);
  try {
    const mark = await whileStopped(dataDirectory, () => {
      const filter = (path: string): boolean =>
        path === dataDirectory || !UNNEEDED_FILES.test(basename(path));
      const how = { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE, filter };
      withCopyAdvice(parent, () => cpSync(dataDirectory, dir, how));
      return rememberedBySigner(configuration, log);
    });
    const options = {
      dir,
      cluster: preamble.cluster,
      replica: member,
      keptKinds: STATE_KINDS,
      historyBytesMax: limits.historyBytesMax,
      failed: () => undefined, // Nothing has to become durable, and what cannot be read throws.
    };
    const store = await Store.open({ ...options, recall: async () => mark }).catch((error: unknown) => {
      // The store is older than the external signer's mark, as a restored backup is. Open the store
      // without that mark.
      if (!(error instanceof OldStore) || configuration.externalSigner === undefined) throw error;
      log(`${dataDirectory} is an old copy: the export lacks what the replica has executed since`);
      return Store.open(options);
    });
    return await use({ store, dir }).finally(() => store.close());
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    throw new ConfigurationError(error.message.replaceAll(dir, dataDirectory));
  } finally {
    remove();
    process.off("exit", remove);
  }
}

/**
 * Holds the lock of the data folder during the work, and throws if a replica holds it. If the lock file is
 * absent or read-only, no replica can run on the folder, so no lock is taken.
 */
async function whileStopped<T>(dataDirectory: string, work: () => Promise<T>): Promise<T> {
  try {
    accessSync(join(dataDirectory, "lock"), constants.W_OK);
  } catch {
    return work();
  }
  let lock: DirectoryLock;
  try {
    lock = DirectoryLock.take(dataDirectory);
  } catch (cause) {
    const advice = "stop it first, or export the running cluster with --dir";
    throw new ConfigurationError(`the replica of ${dataDirectory} is running: ${advice}`, { cause });
  }
  try {
    return await work();
  } finally {
    lock.release();
  }
}

/** The signer's mark shows whether the store is an old copy. */
async function rememberedBySigner(
  configuration: ReplicaConfiguration,
  log: (line: string) => void,
): Promise<LogMark | undefined> {
  const warn = (why: string): undefined => void log(`${why}: the export may be of an old copy of the store`);
  try {
    if (hasSignerRun(configuration)) return await recallMark(configuration);
    return warn("the signer is missing, or has never run with this data");
  } catch (error) {
    if (error instanceof ConfigurationError) return warn(`the signer was not asked (${error.message})`);
    throw error;
  }
}

function withCopyAdvice<T>(parent: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new ConfigurationError(
      `the store cannot be copied to ${parent} (${(error as Error).message}): choose an --out with room for the store and the export`,
    );
  }
}
