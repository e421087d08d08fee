import { existsSync } from "node:fs";
import { STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { errorText } from "@destiny/core/kernel/thrown";
import { DamagedRecordError, type LogKey } from "@destiny/core/log/log-format";
import { isMessage } from "@destiny/core/log/log-index";
import { compareKeys } from "@destiny/core/log/log-reader";
import { isTreeOnDisk, rootIn } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { findDamage } from "@destiny/core/state-tree/damage";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type InspectedAuditLog, inspectAuditLog } from "./audit/audit-log-check.ts";
import { finishCompaction } from "./compaction-files.ts";
import type { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { DiskHealth } from "./file/disk-health.ts";
import { logRange, METADATA_KEYS, parseLogKey, RANGES } from "./file/layout.ts";
import type { StoredAccount } from "./file/unit.ts";
import { recoverOwnLog } from "./open-log.ts";
import * as opening from "./opening.ts";
import { Checkpoints } from "./state/checkpoint.ts";
import type { NodeFile } from "./state/node-file.ts";
import { readOnlyNodes } from "./state/node-table.ts";

/** All log records of one kind in one instance. */
export interface InspectedRecords {
  readonly instance: InstanceId;
  readonly kind: number;
  readonly records: number;
  readonly bytes: number;
  readonly firstSeq: SequenceNumber;
  readonly lastSeq: SequenceNumber;
}

/** What the store of a stopped replica holds. */
export interface Inspection {
  /** Digest of the cluster's configuration, in hexadecimal. */
  readonly cluster: string;
  readonly replica: ReplicaId;
  /** The epoch of the log and the checkpoint. Their slots count from its beginning. */
  readonly epoch: number;
  /** The log's records by instance and kind, in key order. Retired records are included. */
  readonly records: readonly InspectedRecords[];
  readonly checkpoint: {
    readonly seq: SequenceNumber;
    readonly cut: readonly SequenceNumber[];
    readonly pageCount: number;
    readonly pages: number;
    readonly metaBytes: number;
    /** Number of tree nodes in this and the kept earlier checkpoints; 0 if the state is not a tree. */
    readonly nodes: number;
  } | null;
  readonly auditLog: InspectedAuditLog;
  /**
   * A sentence for each damaged part of the log that a checkpoint covers. The replica can run without these
   * parts.
   */
  readonly historyDamage: readonly string[];
  /** A sentence for each other thing that is damaged; empty for a sound store. */
  readonly damage: readonly string[];
}

/**
 * Gives the number of slots before an epoch. The audit log counts slots from the genesis, and checkpoints
 * count them from the epoch's start.
 */
type SlotsBefore = (epoch: number) => SequenceNumber;

/**
 * Reads the whole store of a stopped replica and verifies every checksum. Changes nothing, except that it
 * finishes an interrupted compaction.
 * @throws ConfigurationError when there is no store, its replica runs, or its file cannot be opened at all
 */
export async function inspectStore(dir: string, slotsBefore: SlotsBefore = () => 0): Promise<Inspection> {
  if (!existsSync(dir)) throw noStoreError(dir);
  const lock = DirectoryLock.take(dir);
  let database: ChecksummedDatabase | null = null;
  try {
    finishCompaction(dir);
    if (!opening.checkDataFile(dir)) throw noStoreError(dir);
    const opened = opening.openDatabase(dir, true);
    database = opened;
    return opening.withReadAdvice(dir, () => inspect(opened, dir, slotsBefore));
  } finally {
    await database?.close();
    lock.release();
  }
}

function inspect(database: ChecksummedDatabase, dir: string, slotsBefore: SlotsBefore): Inspection {
  const { cluster, replica, epoch = 0 } = opening.identityIn(database, dir);
  const damage: string[] = [];
  const historyDamage: string[] = [];
  readOrNoteDamage(damage, () => opening.checkAccount(database, dir));
  const account = readOrNoteDamage(damage, () => database.readJson<StoredAccount>(METADATA_KEYS.account));
  const records = lanesOf(
    account?.salt === undefined
      ? recordsInFile(database, epoch, damage)
      : (readOrNoteDamage(damage, () => recordsInLog(dir, account, damage, historyDamage)) ?? []),
  );
  const file = opening.openNodes(dir, true);
  try {
    const checkpoint = inspectCheckpoint(database, file, damage);
    readOrNoteDamage(damage, () => opening.checkNodes(dir, file));
    const auditLog = inspectAuditLog(dir, slotsBefore(epoch) + (checkpoint?.seq ?? 0));
    return { cluster, replica, epoch, records, checkpoint, auditLog, historyDamage, damage };
  } finally {
    file.close();
  }
}

/** A record's key, and the size of its value. */
interface MeasuredRecord extends LogKey {
  readonly length: number;
}

/** The log of formats 3 and 4, in key order. */
function* recordsInFile(
  database: ChecksummedDatabase,
  epoch: number,
  damage: string[],
): Generator<MeasuredRecord> {
  const { start, end } = logRange(epoch);
  for (const bytes of database.keys(start, end)) {
    const key = parseLogKey(bytes);
    if (key !== null)
      yield { ...key, length: readOrNoteDamage(damage, () => database.read(bytes)?.length) ?? 0 };
  }
}

/** The newest record of each message's key in all segments, in key order. */
function recordsInLog(
  dir: string,
  account: StoredAccount,
  damage: string[],
  historyDamage: string[],
): MeasuredRecord[] {
  const health = new DiskHealth(() => undefined);
  health.close();
  const options = { dir, historyBytesMax: Number.POSITIVE_INFINITY, keptKinds: STATE_KINDS };
  const { index, reader } = recoverOwnLog(options, account, health).log;
  const entries = index.segments.flatMap(({ name }) => {
    // The recovery has read the tables of all segments with live records.
    const table = reader.tableOf(name, (_, cause) => historyDamage.push(errorText(cause)));
    return table.filter(({ offset }) => name + offset >= index.epochStart);
  });
  // The sort is stable, so the newest of equal keys comes last.
  const newest = entries
    .sort(compareKeys)
    .filter((entry, at) => at + 1 === entries.length || compareKeys(entry, entries[at + 1] as LogKey) !== 0);
  for (const entry of newest)
    readOrNoteDamage(index.isRetired(entry) ? historyDamage : damage, () => reader.valueAt(entry));
  return newest.filter(({ kind }) => isMessage(kind));
}

function lanesOf(sorted: Iterable<MeasuredRecord>): InspectedRecords[] {
  const lanes: InspectedRecords[] = [];
  for (const { length: valueBytes, ...key } of sorted) {
    const lane = lanes.at(-1);
    if (lane?.instance === key.instance && lane.kind === key.kind) {
      const { records, bytes: total } = lane;
      lanes[lanes.length - 1] = {
        ...lane,
        records: records + 1,
        bytes: total + valueBytes,
        lastSeq: key.seq,
      };
    } else {
      const { instance, kind, seq } = key;
      lanes.push({ instance, kind, records: 1, bytes: valueBytes, firstSeq: seq, lastSeq: seq });
    }
  }
  return lanes;
}

function inspectCheckpoint(
  database: ChecksummedDatabase,
  file: NodeFile,
  damage: string[],
): Inspection["checkpoint"] {
  let pages = 0;
  for (const key of database.keys(RANGES.pages.start, RANGES.pages.end)) {
    readOrNoteDamage(damage, () => database.read(key));
    pages += 1;
  }
  const table = readOrNoteDamage(damage, () => readOnlyNodes(database, file));
  if (table === undefined) return null;
  const checkpoint = readOrNoteDamage(damage, () => new Checkpoints(database, table).newest());
  if (checkpoint === undefined) return null;
  const { seq, cut, pageCount, meta } = checkpoint;
  const seen = new Set<number>();
  for (const each of [checkpoint, ...checkpoint.older]) {
    const record = readOrNoteDamage(damage, () => each.page(1));
    if (record === undefined || !isTreeOnDisk([record, record])) continue;
    for (const id of findDamage(table, rootIn(record), { hash: digestOf, seen }))
      damage.push(`Node ${id} of the state's tree after slot ${each.seq} is damaged or missing.`);
  }
  return { seq, cut, pageCount, pages, metaBytes: meta.byteLength, nodes: seen.size };
}

/** Runs `read`. If it throws because of damage, adds the message to `damage` and returns undefined. */
function readOrNoteDamage<T>(damage: string[], read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DamagedRecordError || error instanceof ConfigurationError)) throw error;
    damage.push(error.message);
    return undefined;
  }
}

function noStoreError(dir: string): ConfigurationError {
  return new ConfigurationError(
    `There is no store in ${dir}. Name the data directory of a replica that has run.`,
  );
}
