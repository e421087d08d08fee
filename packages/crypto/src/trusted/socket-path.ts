import { chmodSync, lstatSync, mkdirSync, rmSync, statSync } from "node:fs";
import { connect } from "node:net";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { isOpenToOthers } from "@destiny/signer/folder/key-file";
import { runningMillis } from "@destiny/system/time/running-time";

/** Longest path of a UNIX socket that every supported system accepts, in bytes. */
export const SOCKET_PATH_BYTES_MAX = 103;

/** How long to wait for the previous signer to exit, as it does after its replica was killed. */
const PREDECESSOR_MILLIS = 15_000;
const RETRY_MILLIS = 50;

/**
 * Prepares `path` for listening: creates its directory for this user alone, and removes a socket that a dead
 * signer left behind. If a signer still listens there, as after its replica was killed, waits for that signer
 * to exit. Throws `ConfigurationError` if the path cannot be used.
 */
export async function prepareSocketPath(path: string, log: (line: string) => void): Promise<void> {
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) {
    throw new ConfigurationError(
      `${path} is longer than the ${SOCKET_PATH_BYTES_MAX} bytes of a socket's path`,
    );
  }
  const directory = dirname(path);
  if (mkdirSync(directory, { recursive: true, mode: 0o700 }) !== undefined) chmodSync(directory, 0o700);
  const found = statSync(directory);
  // A volume with a Kubernetes `fsGroup` may belong to root, and is open to a group that has no other user.
  if (isOpenToOthers(found) || (found.uid !== process.getuid?.() && found.uid !== 0)) {
    throw new ConfigurationError(`${directory} must belong to the signer's user alone: chmod 700 it`);
  }
  await removeStaleSocket(path, log);
}

async function removeStaleSocket(path: string, log: (line: string) => void): Promise<void> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw new ConfigurationError(`${path} is in the way and not a socket: remove it`);
  const giveUp = runningMillis() + PREDECESSOR_MILLIS;
  for (let first = true; await acceptsConnections(path); first = false) {
    if (runningMillis() > giveUp)
      throw new ConfigurationError(`a signer is already listening on ${path}: stop it first`);
    if (first) log(`another signer still listens on ${path}: waiting for it to end`);
    await sleep(RETRY_MILLIS);
  }
  rmSync(path, { force: true });
}

function acceptsConnections(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = connect(path);
    probe.once("connect", () => {
      probe.destroy();
      resolve(true);
    });
    probe.once("error", () => resolve(false));
  });
}
