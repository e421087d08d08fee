import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { LogKey } from "@destiny/core/log/log-format";

/** Path of LMDB's file in a store's directory. */
export function dataPath(dir: string): string {
  return join(dir, "data.mdb");
}

/** Path of the file of nodes in a store's directory. */
export function nodesPath(dir: string): string {
  return join(dir, "nodes.dat");
}

/** Path of the folder of the log's segments in a store's directory. */
export function logPath(dir: string): string {
  return join(dir, "log");
}

/** Version of the layout. Formats 3 and 4 have the log in LMDB's file, and can only be inspected. */
export const FORMAT = 5;

const PAGE_INDEX_MAX = 0xffff_ffff;

/** The first byte of a key says to which family of records the key belongs. */
const METADATA_PREFIX = 0;
const LOG_PREFIX = 1;
const PAGE_PREFIX = 2;
const NODE_PREFIX = 3;
const PLACES_PREFIX = 4;
/**
 * Formats 3 and 4 have the log of epoch 0 under `LOG_PREFIX`, and the logs of later epochs under this byte.
 */
const EPOCH_LOG_PREFIX = 5;
/** Bytes of instance, kind and sequence number, with which the key of a log record ends. */
const LOG_KEY_BYTES = 9;

/** Keys of the single records that describe the store itself. */
export const METADATA_KEYS: {
  /** Format, cluster, replica and epoch. */
  readonly identity: Buffer;
  /** The number of all other keys, and the sum of their checksums. Rewritten by every group commit. */
  readonly account: Buffer;
  /** Sequence numbers, cuts and page counts of the checkpoints, the newest last. */
  readonly checkpoints: Buffer;
  /** The caller's opaque metadata for the newest checkpoint. */
  readonly checkpointMeta: Buffer;
} = {
  identity: Buffer.of(METADATA_PREFIX, 1),
  account: Buffer.of(METADATA_PREFIX, 2),
  checkpoints: Buffer.of(METADATA_PREFIX, 4),
  checkpointMeta: Buffer.of(METADATA_PREFIX, 5),
};

/** The bytes with which all keys of an epoch's log begin. */
function beginLogKey(epoch: number): Buffer {
  const bytes = Buffer.alloc(epoch === 0 ? 1 : 7);
  bytes.writeUInt8(epoch === 0 ? LOG_PREFIX : EPOCH_LOG_PREFIX, 0);
  if (epoch > 0) bytes.writeUIntBE(epoch, 1, 6);
  return bytes;
}

/** The keys of an epoch's log in formats 3 and 4. */
export function logRange(epoch: number): KeyRange {
  return {
    start: beginLogKey(epoch),
    end: epoch === 0 ? Buffer.of(PAGE_PREFIX) : beginLogKey(epoch + 1),
  };
}

/** The log key in these bytes, or null when they are not one: a damaged key. */
export function parseLogKey(bytes: Uint8Array): LogKey | null {
  const prefixBytes = bytes[0] === LOG_PREFIX ? 1 : bytes[0] === EPOCH_LOG_PREFIX ? 7 : Number.NaN;
  if (bytes.length !== prefixBytes + LOG_KEY_BYTES) return null;
  const key = asBuffer(bytes);
  const at = bytes.length - LOG_KEY_BYTES;
  return { instance: key.readUInt16BE(at), kind: key.readUInt8(at + 2), seq: key.readUIntBE(at + 3, 6) };
}

/** Key of the version of a page that the checkpoint at `seq` saved. Versions of one page sort by `seq`. */
export function pageKey(index: number, seq: SequenceNumber): Buffer {
  invariant(isInRange(index, PAGE_INDEX_MAX), "a page index has 32 bits");
  invariant(isInRange(seq, COUNTER_MAX), "a sequence number has 48 bits");
  const bytes = Buffer.alloc(11);
  bytes.writeUInt8(PAGE_PREFIX, 0);
  bytes.writeUInt32BE(index, 1);
  bytes.writeUIntBE(seq, 5, 6);
  return bytes;
}

/** The page and the version in these bytes, or null when they are not such a key: a damaged one. */
export function parsePageKey(
  bytes: Uint8Array,
): { readonly index: number; readonly seq: SequenceNumber } | null {
  if (bytes.length !== 11 || bytes[0] !== PAGE_PREFIX) return null;
  const key = asBuffer(bytes);
  return { index: key.readUInt32BE(1), seq: key.readUIntBE(5, 6) };
}

/** Key of a node of the state's tree. */
export function nodeKey(id: number): Buffer {
  const bytes = Buffer.alloc(7);
  bytes.writeUInt8(NODE_PREFIX, 0);
  bytes.writeUIntBE(id, 1, 6);
  return bytes;
}

/** The number in a node's key. */
export function nodeNumber(key: Uint8Array): number {
  return asBuffer(key).readUIntBE(1, 6);
}

/** Key of a record of node locations: a snapshot of one group of nodes, or a numbered record of changes. */
export function placesKey(kind: "group" | "change", number: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt8(PLACES_PREFIX, 0);
  bytes.writeUInt8(kind === "group" ? 0 : 1, 1);
  bytes.writeUIntBE(number, 2, 6);
  return bytes;
}

/** The number in a key made by {@link placesKey}. */
export function numberInPlacesKey(key: Uint8Array): number {
  return asBuffer(key).readUIntBE(2, 6);
}

interface KeyRange {
  readonly start: Buffer;
  readonly end: Buffer;
}

/** The key range of each family of records: its first key, and the first key after it. */
export const RANGES: {
  /**
   * The keys that the account covers. Tree nodes are excluded, because their parents' digests verify them.
   */
  readonly counted: readonly KeyRange[];
  readonly pages: KeyRange;
  readonly nodes: KeyRange;
  readonly placeGroups: KeyRange;
  readonly placeChanges: KeyRange;
} = {
  counted: [
    { start: Buffer.of(METADATA_PREFIX), end: Buffer.of(NODE_PREFIX) },
    { start: Buffer.of(EPOCH_LOG_PREFIX), end: Buffer.of(EPOCH_LOG_PREFIX + 1) },
  ],
  pages: { start: Buffer.of(PAGE_PREFIX), end: Buffer.of(PAGE_PREFIX + 1) },
  nodes: { start: Buffer.of(NODE_PREFIX), end: Buffer.of(NODE_PREFIX + 1) },
  placeGroups: { start: Buffer.of(PLACES_PREFIX, 0), end: Buffer.of(PLACES_PREFIX, 1) },
  placeChanges: { start: Buffer.of(PLACES_PREFIX, 1), end: Buffer.of(PLACES_PREFIX, 2) },
};

/** Checksum of a key alone. The account sums these checksums to detect missing or extra keys. */
export function keyChecksum(key: Uint8Array): number {
  return crc32(key);
}

/**
 * CRC-32 over key and value, stored with the value. It detects flipped bits and values under the wrong key.
 */
export function checksumOf(key: Uint8Array, value: Uint8Array): number {
  const start = crc32(key);
  // An empty value is skipped, because zlib would reset the checksum.
  return value.length === 0 ? start : crc32(value, start);
}

function isInRange(value: number, max: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= max;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
