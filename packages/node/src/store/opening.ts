import { rmSync, statSync, writeFileSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { errorText } from "@destiny/core/kernel/thrown";
import { toHex } from "@destiny/core/wire/hex";
import { renameDurably } from "@destiny/system/files/replace-file";
import { blockOnDisk, makeFolder, syncDirectory } from "@destiny/system/files/writing";
import { mapBytesFor } from "./file/address-space.ts";
import { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DataFile, damaged } from "./file/data-file.ts";
import { dataPath, FORMAT, keyChecksum, METADATA_KEYS, nodesPath, RANGES } from "./file/layout.ts";
import { openingError, withAdvice } from "./file/opening-errors.ts";
import { accountAfter, type Change, type LogMark, type StoredAccount, unitOf } from "./file/unit.ts";
import { NodeFile } from "./state/node-file.ts";

/** The format of a store, and the cluster and replica that it belongs to. */
export interface Identity {
  readonly format: number;
  /** Digest of the cluster's configuration, in hexadecimal. */
  readonly cluster: string;
  /** The member number. */
  readonly replica: ReplicaId;
  /** Absent in epoch 0. */
  readonly epoch?: number | undefined;
}

/**
 * Opens the file that holds the nodes of the state's tree, and creates it unless `readOnly`.
 * @throws ConfigurationError when it cannot be opened
 */
export function openNodes(dir: string, readOnly = false): NodeFile {
  const path = nodesPath(dir);
  return withAdvice(path, () => {
    const file = new NodeFile(path, readOnly);
    if (!readOnly) syncDirectory(dir);
    return file;
  });
}

/** @throws ConfigurationError when the file of nodes ends before nodes that must be there */
export function checkNodes(dir: string, file: NodeFile): void {
  if (!file.isWhole) throw damaged(nodesPath(dir), "it is missing or was cut short");
}

/** The identity as it is stored. */
export function identityOf(cluster: Digest, replica: ReplicaId): Identity {
  return { format: FORMAT, cluster: toHex(cluster), replica };
}

/** Makes the directory, readable by its owner only, if it is not there. */
export function prepareDirectory(dir: string): void {
  try {
    makeFolder(dir);
  } catch (error) {
    throw new ConfigurationError(
      `The store's directory ${dir} cannot be made (${errorText(error)}). ` +
        "Choose a directory that can be written to.",
      { cause: error },
    );
  }
}

/** Opens LMDB's file, which must have been created or checked before. */
export function openDatabase(dir: string, readOnly = false): ChecksummedDatabase {
  return openFile(dataPath(dir), readOnly);
}

/** Zeroes that preallocate LMDB's lock file (its memory-mapped table of readers), with room to spare. */
const READER_TABLE: Uint8Array = new Uint8Array(16_384);
/** LMDB begins a new file with two pages, and a page has up to 64 KiB. */
const NEW_FILE_BYTES = 131_072;

/**
 * Allocates the lock file, and checks the room for a new file and the address space, before LMDB maps
 * anything. A full disk or too little address space then causes an error here instead of a crash inside LMDB.
 */
function openFile(path: string, readOnly = false): ChecksummedDatabase {
  return withAdvice(path, () => {
    writeFileSync(`${path}-lock`, READER_TABLE, { mode: 0o600 });
    const fileBytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    if (fileBytes === 0 && !readOnly) checkRoom(path);
    return blockOnDisk(
      (mapBytes) => new ChecksummedDatabase(path, { readOnly, mapBytes }),
      mapBytesFor(fileBytes),
    );
  });
}

/** Throws the system's error if the disk has no room for a new LMDB file. */
function checkRoom(path: string): void {
  try {
    writeFileSync(path, new Uint8Array(NEW_FILE_BYTES));
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * Makes a new store, durable when this resolves. Its file gets its name only when it is complete: a crash
 * leaves a whole store or none, and an empty file under this name is a damaged one.
 * @throws ConfigurationError when the disk has no room for it
 */
export async function initialise(dir: string, identity: Identity, mark?: LogMark): Promise<void> {
  const path = `${dataPath(dir)}.new`;
  try {
    await writeStore(path, identity, mark);
    renameDurably(path, dataPath(dir));
  } catch (error) {
    rmSync(path, { force: true });
    throw openingError(path, error);
  } finally {
    rmSync(`${path}-lock`, { force: true });
  }
}

async function writeStore(path: string, identity: Identity, mark?: LogMark): Promise<void> {
  rmSync(path, { force: true });
  const database = openFile(path);
  const { operations, keys, checksum } = unitOf([
    { ...identityChange(identity), isNew: true },
    // These records always exist, so that the loss of one is detected.
    { key: METADATA_KEYS.checkpoints, value: Buffer.from("[]"), isNew: true },
    { key: METADATA_KEYS.checkpointMeta, value: Buffer.alloc(0), isNew: true },
  ]);
  const account: StoredAccount = {
    ...accountAfter({ keys: 0, checksum: 0 }, [{ keys, checksum }]),
    ...mark,
  };
  try {
    await database.commit([
      ...operations,
      { key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(account)) },
    ]);
  } finally {
    await database.close();
  }
}

/** @throws ConfigurationError when the store in the directory is not this replica's */
export function checkIdentity(database: ChecksummedDatabase, dir: string, expected: Identity): void {
  const found = identityIn(database, dir);
  if (found.format < FORMAT) {
    throw new ConfigurationError(
      `The store in ${dir} has format ${found.format}, and must be migrated before this version of Destiny can open it. ` +
        "To see the steps, run destiny migrate --check with the replica's folder.",
    );
  }
  if (found.format > FORMAT) {
    throw new ConfigurationError(
      `The store in ${dir} has format ${found.format}, which a later version of Destiny wrote. Install that version.`,
    );
  }
  if (found.cluster !== expected.cluster) {
    throw new ConfigurationError(
      `The store in ${dir} belongs to another cluster than the one that the genesis describes: start the replica with the ` +
        'genesis.json that it had before. If only addresses have changed in one whose "format" is 1, add ' +
        `"identity": "${found.cluster}" to it.`,
    );
  }
  if (found.replica !== expected.replica) {
    throw new ConfigurationError(
      `The store in ${dir} belongs to replica ${found.replica}. Give this replica its own directory.`,
    );
  }
}

/** @throws ConfigurationError when the store has no identity record */
export function identityIn(database: ChecksummedDatabase, dir: string): Identity {
  const found = database.readJson<Identity>(METADATA_KEYS.identity);
  if (found === undefined)
    throw damaged(dataPath(dir), "it lacks the record that names its cluster and replica");
  return found;
}

/** The epoch of the store's log. */
export function epochIn(database: ChecksummedDatabase): number {
  return database.readJson<Identity>(METADATA_KEYS.identity)?.epoch ?? 0;
}

/** The change that stores an identity. */
export function identityChange(identity: Identity): Change {
  return { key: METADATA_KEYS.identity, value: Buffer.from(JSON.stringify(identity)) };
}

/**
 * Returns the account (key count and checksum).
 * @throws ConfigurationError when the keys do not match the account: records are missing or unexpected
 */
export function checkAccount(database: ChecksummedDatabase, dir: string): StoredAccount {
  let keys = 0;
  let checksum = 0;
  for (const { start, end } of RANGES.counted) {
    for (const bytes of database.keys(start, end)) {
      if (METADATA_KEYS.account.equals(bytes)) continue;
      keys += 1;
      checksum = (checksum + keyChecksum(bytes)) >>> 0;
    }
  }
  const account = database.readJson<StoredAccount>(METADATA_KEYS.account);
  if (account?.keys !== keys || account.checksum !== checksum) {
    throw damaged(dataPath(dir), `its ${keys} records are not the ${account?.keys} that were written`);
  }
  return account;
}

/** Runs a read of the store's records, and converts any error into advice for the operator. */
export function withReadAdvice<T>(dir: string, read: () => T): T {
  return withAdvice(dataPath(dir), read);
}

/**
 * Checks LMDB's file. Returns false if the file does not exist.
 * @throws ConfigurationError when the file is damaged
 */
export function checkDataFile(dir: string): boolean {
  return withAdvice(dataPath(dir), () => DataFile.check(dataPath(dir)));
}
