import { existsSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { isTreeOnDisk, rootIn } from "@destiny/core/replica/tree-form";
import { findDamage } from "@destiny/core/state-tree/damage";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type InspectedAuditLog, inspectAuditLog } from "./audit/audit-log-check.ts";
import { finishCompaction } from "./compaction-files.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { logRange, parseLogKey, RANGES } from "./file/layout.ts";
import type { SealedDatabase } from "./file/sealed-database.ts";
import { DamagedRecordError } from "./file/store-errors.ts";
import { Retention } from "./log/retention.ts";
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
  /** A sentence for each thing that is damaged; empty for a sound store. */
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
  let database: SealedDatabase | null = null;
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

function inspect(database: SealedDatabase, dir: string, slotsBefore: SlotsBefore): Inspection {
  const { cluster, replica, epoch = 0 } = opening.identityIn(database, dir);
  const damage: string[] = [];
  readOrNoteDamage(damage, () => opening.restore(database, dir, new Retention(0, [])));
  const records = inspectRecords(database, epoch, damage);
  const file = opening.openNodes(dir, true);
  try {
    const checkpoint = inspectCheckpoint(database, file, damage);
    readOrNoteDamage(damage, () => opening.checkNodes(dir, file));
    const auditLog = inspectAuditLog(dir, slotsBefore(epoch) + (checkpoint?.seq ?? 0));
    return { cluster, replica, epoch, records, checkpoint, auditLog, damage };
  } finally {
    file.close();
  }
}

function inspectRecords(database: SealedDatabase, epoch: number, damage: string[]): InspectedRecords[] {
  const lanes: InspectedRecords[] = [];
  const { start, end } = logRange(epoch);
  for (const bytes of database.keys(start, end)) {
    const key = parseLogKey(bytes);
    if (key === null) continue;
    const valueBytes = readOrNoteDamage(damage, () => database.read(bytes)?.byteLength) ?? 0;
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
  database: SealedDatabase,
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
