// The bytes of the log (packages/node/src/store/README.md#the-log). A segment is a row of groups, and each group is one
// write and one sync: salt (6 bytes), checksum (4), position (6), number of records (4), a table with 18 bytes for each
// record, the values.
import type { InstanceId, SequenceNumber } from "../kernel/ids.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";

/** The name of a record. A later record replaces an earlier one with the same key. */
export interface LogKey {
  readonly instance: InstanceId;
  /** A kind of message, 0 to 255, or one of {@link RecordKind}. */
  readonly kind: number;
  readonly seq: SequenceNumber;
}

/** A record with its value. */
export interface StoredRecord {
  readonly key: LogKey;
  readonly value: Uint8Array;
}

/** Where a record's value is. */
export interface Entry extends LogKey {
  readonly segment: number;
  /** The offset in the segment. */
  readonly offset: number;
  readonly length: number;
  readonly checksum: number;
}

/** The records of one write. */
export interface Group {
  /** The number of records that the log had been given when the group was written. */
  readonly position: number;
  readonly entries: readonly Entry[];
  /** The offset in the segment at which the next group begins. */
  readonly end: number;
}

/** Where a group begins. */
export interface Place {
  readonly segment: number;
  readonly offset: number;
}

/** A group that is yet to be encoded and written. It is plain data, so another thread can do both. */
export interface NewGroup extends Place {
  readonly salt: number;
  readonly position: number;
  readonly records: readonly StoredRecord[];
}

/**
 * The disk under a log. The log is a row of segments, and each segment is named by the offset of its first
 * byte in the whole log. The node keeps segments in files, and the simulator in memory.
 */
export interface LogDevice {
  /** The names of all segments, ascending. */
  segments(): number[];
  /** Reads from a segment. Returns fewer bytes if the segment ends earlier. A segment may end in zeroes. */
  read(segment: number, offset: number, length: number): Uint8Array;
  /**
   * Writes the parts that {@link encodeGroup} makes of a group, creating the segment if necessary, and calls
   * `durable` with the encoded group once they are synced. That call may come before `write` returns. A crash
   * before it may leave any subset of the sectors.
   */
  write(group: NewGroup, durable: (written: Group) => void): void;
  /**
   * Drops what follows the first `length` bytes of a segment, and makes these bytes durable. The bytes from
   * `unsyncedFrom` on are written again: after a failed sync, Linux keeps them readable in its cache, and no
   * later sync writes them.
   */
  cut(segment: number, length: number, unsyncedFrom: number): void;
  remove(segment: number): void;
  /** A 32-bit checksum, such as CRC-32. */
  checksum(bytes: Uint8Array): number;
}

/**
 * A device, and the random number with which all groups of its log begin. Clients do not know the salt, so no
 * value looks like a group.
 */
export interface SaltedDevice {
  readonly device: LogDevice;
  readonly salt: number;
}

/** The kinds of records that are no messages. */
export const RecordKind = {
  /** The first record of a segment. */
  Head: 256,
  /** New watermarks. */
  Retirement: 257,
  /** The beginning of the epoch whose number is the record's `seq`. */
  Epoch: 258,
  /**
   * An entry of an embedded signer's first counter. Each further counter of the instance has the next kind.
   */
  Counter: 264,
} as const;

/** Stored data failed its integrity check. The damaged bytes are never returned. */
export class DamagedRecordError extends Error {
  override readonly name = "DamagedRecordError";
  /** Which record of the log is damaged; null for other data. */
  readonly key: LogKey | null;

  constructor(message: string, key: LogKey | null) {
    super(message);
    this.key = key;
  }
}

const SALT_BYTES = 6;
const CHECKED_FROM = SALT_BYTES + 4;
const HEAD_BYTES = CHECKED_FROM + 10;
const ENTRY_BYTES = 18;

/** Encodes a group. The values are not copied. */
export function encodeGroup(
  { salt, segment, offset: start, position, records }: NewGroup,
  checksumOf: LogDevice["checksum"],
): Group & { readonly parts: readonly Uint8Array[] } {
  const tableEnd = HEAD_BYTES + ENTRY_BYTES * records.length;
  const out = Writer.pooled(tableEnd).u48(salt).u32(0).u48(position).u32(records.length);
  const entries: Entry[] = [];
  const values: Uint8Array[] = [];
  let offset = start + tableEnd;
  for (const { key, value } of records) {
    const { instance, kind, seq } = key;
    const { length } = value;
    const checksum = checksumOf(value);
    out.u16(instance).u16(kind).u48(seq).u32(length).u32(checksum);
    entries.push({ instance, kind, seq, segment, offset, length, checksum });
    values.push(value);
    offset += length;
  }
  const head = out.finish();
  new Writer(head.subarray(SALT_BYTES)).u32(checksumOf(head.subarray(CHECKED_FROM)));
  return { position, entries, end: offset, parts: [head, ...values] };
}

/**
 * The groups of a segment from an offset on, up to the first whose table is not whole. The values are not
 * checked.
 */
export function* groupsFrom(log: SaltedDevice, { segment, offset }: Place): Generator<Group> {
  const read = bufferedReader(log.device, segment);
  for (let group = groupAt(log, { segment, offset }, read); group !== null;) {
    yield group;
    group = groupAt(log, { segment, offset: group.end }, read);
  }
}

function groupAt(
  { device, salt }: SaltedDevice,
  { segment, offset: start }: Place,
  read: Read,
): Group | null {
  const head = new Reader(read(start, HEAD_BYTES));
  if (head.remaining < HEAD_BYTES || head.u48() !== salt) return null;
  const checksum = head.u32();
  const position = head.u48();
  const count = head.u32();
  const tableEnd = HEAD_BYTES + ENTRY_BYTES * count;
  const bytes = read(start, tableEnd);
  if (bytes.length < tableEnd || device.checksum(bytes.subarray(CHECKED_FROM)) !== checksum) return null;
  const table = new Reader(bytes.subarray(HEAD_BYTES));
  const entries: Entry[] = [];
  let offset = start + tableEnd;
  while (table.remaining > 0) {
    const instance = table.u16();
    const kind = table.u16();
    const seq = table.u48();
    const length = table.u32();
    entries.push({ instance, kind, seq, segment, offset, length, checksum: table.u32() });
    offset += length;
  }
  return { position, entries, end: offset };
}

type Read = (offset: number, length: number) => Uint8Array;
const BUFFER_BYTES = 32_768;

function bufferedReader(device: LogDevice, segment: number): Read {
  let buffer: Uint8Array = new Uint8Array(0);
  let start = 0;
  return (offset, length) => {
    if (offset + length > start + buffer.length) {
      buffer = device.read(segment, offset, Math.max(length, BUFFER_BYTES));
      start = offset;
    }
    return buffer.subarray(offset - start, offset - start + length);
  };
}

/** Whether a group begins anywhere after `place` in its segment. */
export function hasGroupAfter({ device, salt }: SaltedDevice, { segment, offset }: Place): boolean {
  const rest = device.read(segment, offset + 1, Number.POSITIVE_INFINITY);
  const wanted = new Writer(SALT_BYTES).u48(salt).finish();
  const nonZero = wanted.findIndex((byte) => byte !== 0);
  const byte = wanted[nonZero] ?? 0;
  for (let at = rest.indexOf(byte); at >= 0; at = rest.indexOf(byte, at + 1))
    if (wanted.every((each, index) => rest[at - nonZero + index] === each)) return true;
  return false;
}

/** The value of a record; null if it is not the one that was written. */
export function tryReadValue(
  device: LogDevice,
  { segment, offset, length, checksum }: Entry,
): Uint8Array | null {
  const value = device.read(segment, offset, length);
  return value.length === length && device.checksum(value) === checksum ? value : null;
}

/** The value of a record. Throws {@link DamagedRecordError}. */
export function readValue(device: LogDevice, entry: Entry): Uint8Array {
  const value = tryReadValue(device, entry);
  if (value !== null) return value;
  const { instance, kind, seq } = entry;
  throw new DamagedRecordError(
    `The log record of instance ${instance}, kind ${kind}, sequence number ${seq} is damaged: its checksum does not match.`,
    { instance, kind, seq },
  );
}
