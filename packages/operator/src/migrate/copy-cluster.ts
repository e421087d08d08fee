import { lookup } from "node:dns/promises";
import { constants, existsSync } from "node:fs";
import { cp, readdir, stat } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { isAbsolute, join, relative, resolve, sep } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { storeFolderOf } from "@destiny/node/configuration/older-folder";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { memberOf } from "@destiny/node/genesis/epoch";
import { DirectoryLock } from "@destiny/node/store/file/directory-lock";
import { syncPath } from "@destiny/system/files/background-writing";
import { ClusterMachines } from "../local/cluster-machines.ts";

/**
 * Throws {@link ConfigurationError} unless a copy of this folder is a whole cluster of its own. Otherwise the copy
 * would write into the original's stores, or sign for replicas whose peers run elsewhere.
 */
export async function checkSelfContained(directory: string): Promise<void> {
  const machines = new ClusterMachines(directory);
  const advice = `take the steps of destiny migrate --check ${directory} on each machine`;
  for (const replica of machines.current().replicas) {
    const name = `replica ${memberOf(replica)}`;
    if (machines.folderOf(replica) === undefined)
      throw new ConfigurationError(`${directory} lacks the folder of ${name}: ${advice}`);
    if (!(await isOwnHost(replica.mesh.host)))
      throw new ConfigurationError(
        `${name} runs at ${replica.mesh.host}, which is not this machine: ${advice}`,
      );
  }
  for (const folder of machineFolders(directory)) {
    const file = join(folder, FILES.settings);
    const { data, signer } = readSettings(file);
    const outside = [data, signer].find(
      (path) => isAbsolute(path) || !isInside(resolve(folder, path), directory),
    );
    if (outside !== undefined)
      throw new ConfigurationError(
        `${file} names ${outside}, which a copy would share with the original: link to it from the replica's folder, and name the link`,
      );
  }
}

/** Copies the folder of a stopped cluster, with the targets of its links. Throws {@link ConfigurationError}. */
export async function copyCluster(from: string, to: string): Promise<void> {
  using locks = new DisposableStack();
  for (const store of machineFolders(from).map(storeFolderOf))
    if (existsSync(join(store, "lock"))) locks.adopt(lockStore(store), (lock) => lock.release());
  try {
    const how = { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE, filter: isCopied };
    await cp(from, to, how);
    for (const entry of await readdir(to, { recursive: true, withFileTypes: true }))
      await syncPath(join(entry.parentPath, entry.name));
  } catch (error) {
    throw new ConfigurationError(
      `${from} cannot be copied (${errorText(error)}): choose an --out that can be written, with room for the whole cluster`,
    );
  }
}

/** Whether `path` is `folder`, or lies in it. */
export function isInside(path: string, folder: string): boolean {
  return relative(folder, path).split(sep)[0] !== "..";
}

function lockStore(store: string): DirectoryLock {
  try {
    return DirectoryLock.take(store);
  } catch (cause) {
    throw new ConfigurationError(
      `the replica of ${store} is running, or its lock cannot be taken: stop the cluster first`,
      { cause },
    );
  }
}

/** Leaves out sockets and broken links. */
async function isCopied(path: string): Promise<boolean> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  return found !== undefined && (found.isFile() || found.isDirectory());
}

async function isOwnHost(host: string): Promise<boolean> {
  const own = Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []);
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => address.startsWith("127.") || own.includes(address));
}
