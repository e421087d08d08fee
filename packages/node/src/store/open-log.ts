import { randomInt } from "node:crypto";
import { rmSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DataFile, damaged } from "./file/data-file.ts";
import type { DiskHealth } from "./file/disk-health.ts";
import { dataPath, logPath, METADATA_KEYS } from "./file/layout.ts";
import { openingError, withAdvice } from "./file/opening-errors.ts";
import { isBeyond, type LogMark, type StoredAccount } from "./file/unit.ts";
import { DurableLog, type LogOptions } from "./log/durable-log.ts";
import * as opening from "./opening.ts";

/** The store is an old copy: its signer knows that the replica has written more. */
export class OldStore extends ConfigurationError {
  constructor(dir: string) {
    super(
      `The store in ${dir} is an old copy: this replica wrote more after it was made, and the signer remembers. ` +
        "Move that folder aside, and the replica fetches what it needs from its peers.",
    );
  }
}

/** An open log, and the account of the LMDB file that it belongs to. */
export interface OpenLog {
  readonly durable: DurableLog;
  readonly account: StoredAccount;
}

interface Surroundings {
  readonly database: ChecksummedDatabase;
  readonly health: DiskHealth;
  /** The newest mark of the log that the signer remembers. */
  readonly mark: LogMark;
}

/**
 * Opens the log of a store for writing. A new store gets its log here. Every step can be repeated after a crash.
 * @throws ConfigurationError when the store is damaged or an old copy, or cannot be written
 */
export async function openLog(options: LogOptions, given: Surroundings): Promise<OpenLog> {
  const { dir } = options;
  const { database, health, mark } = given;
  const stored = opening.withReadAdvice(dir, () => opening.checkAccount(database, dir));
  try {
    const account = stored.salt === undefined ? await createLog(options, given, stored) : stored;
    const durable = recoverOwnLog(options, account, health);
    const { run = 0 } = account;
    const { log } = durable;
    if (isBeyond(mark, { run, position: log.durablePosition })) throw new OldStore(dir);
    const epoch = opening.epochIn(database);
    if (log.index.epoch > epoch) throw damaged(dataPath(dir), "it is older than the log beside it");
    withAdvice(logPath(dir), () => log.repair());
    if (stored.salt !== undefined) DataFile.confirm(dataPath(dir));
    // The file enters an epoch first, so a crash may have left the log of the epoch before.
    if (log.index.epoch < epoch) log.beginEpoch(epoch);
    await durable.whenDurable(log.barrier());
    return { durable, account };
  } catch (error) {
    throw openingError(dataPath(dir), health.failure?.cause ?? error);
  }
}

/**
 * Recovers the log of a store, and changes nothing.
 * @throws ConfigurationError when the log is damaged
 */
export function recoverOwnLog(options: LogOptions, account: StoredAccount, health: DiskHealth): DurableLog {
  const { salt = 0, position = 0 } = account;
  const durable = new DurableLog(options, salt, health);
  const found = durable.log.durablePosition;
  if (found < position)
    throw damaged(logPath(options.dir), `it has ${found} of at least ${position} records`);
  return durable;
}

/** A salt for a new log. */
export function drawSalt(): number {
  return randomInt(1, 2 ** 48 - 1);
}

/** Begins the next run with an empty log. The store names the log only when that is durable. */
async function createLog(
  options: LogOptions,
  { database, health, mark }: Surroundings,
  before: StoredAccount,
): Promise<StoredAccount> {
  const { dir } = options;
  const { run = 0, position = 0 } = before;
  if (isBeyond(mark, { run, position })) throw new OldStore(dir);

  rmSync(logPath(dir), { recursive: true, force: true });
  const salt = drawSalt();
  const durable = new DurableLog({ ...options, synced: undefined }, salt, health);
  await durable.whenDurable(durable.log.barrier()).finally(() => durable.close());
  const account = { ...before, salt, run: run + 1, position: durable.log.durablePosition };
  const operations = [{ key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(account)) }];
  const file = new DataFile(dataPath(dir));
  try {
    await file.reserve(operations.length, 0, () => health.timed(database.commit(operations)));
  } finally {
    file.close();
  }
  return account;
}
