import { once } from "node:events";
import { rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

const LOCK_FILE = "running";
/** Longest path of a UNIX socket that every supported system accepts, in bytes. */
const PATH_BYTES_MAX = 103;

/**
 * Marks a folder as in use by a UNIX socket, which stops answering however this process ends. Returns the
 * function that frees the folder. Throws `ConfigurationError` if a signer runs there. Two signers that start
 * in the same instant may both pass: the rollback guard then stops one. `directory` must be absolute, because
 * a long path makes it the working directory.
 */
export async function lockFolder(directory: string): Promise<() => void> {
  let path = join(directory, LOCK_FILE);
  if (Buffer.byteLength(path) > PATH_BYTES_MAX) {
    process.chdir(directory);
    path = LOCK_FILE;
  }
  if (await answers(path))
    throw new ConfigurationError(`a signer is already running in ${directory}: stop that signer first`);
  rmSync(path, { force: true });
  const server = createServer((socket) => socket.destroy()).listen(path);
  await once(server, "listening");
  return () => void server.close();
}

async function answers(path: string): Promise<boolean> {
  const probe = connect(path);
  try {
    await once(probe, "connect");
    return true;
  } catch {
    return false;
  } finally {
    probe.destroy();
  }
}
