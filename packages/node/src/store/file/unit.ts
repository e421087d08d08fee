import type { Operation } from "./checksummed-database.ts";
import { keyChecksum } from "./layout.ts";

/** An operation, with the flags that determine its effect on the {@link Account}. */
export interface Change extends Operation {
  /** Whether the operation adds a new key. A removal must always name an existing key. */
  readonly isNew?: boolean;
  /** Whether the key belongs to a node of the state's tree. The account does not cover nodes. */
  readonly isNode?: boolean;
}

/**
 * The number of keys and the sum of their checksums modulo 2^32. Compared on opening, to detect lost records.
 */
export interface Account {
  readonly keys: number;
  readonly checksum: number;
}

/** How far a replica's log has come. The signer remembers a mark, which exposes an old copy of the store. */
export interface LogMark {
  /** Numbers the logs of a replica. A store that replaces a lost one has the next run. */
  readonly run: number;
  readonly position: number;
}

/** Whether a log had come further at `mark` than at `other`. */
export function isBeyond(mark: LogMark, other: LogMark): boolean {
  return (mark.run - other.run || mark.position - other.position) > 0;
}

/** The key count and checksum as they are stored, with the mark that the log had reached. */
export interface StoredAccount extends Account, Partial<LogMark> {
  /** The salt of the log's groups. Absent until the log is created. */
  readonly salt?: number | undefined;
}

/** Changes that become durable together or not at all. */
export interface Unit extends Account {
  readonly operations: readonly Operation[];
  /** Bytes of all values. */
  readonly bytes: number;
}

/** The unit of these changes; its `keys` and `checksum` are what it adds to the account. */
export function unitOf(changes: readonly Change[]): Unit {
  let bytes = 0;
  let keys = 0;
  let checksum = 0;
  for (const { key, value, isNew = false, isNode = false } of changes) {
    bytes += value?.byteLength ?? 0;
    if (isNode) continue;
    const sign = value === null ? -1 : Number(isNew);
    keys += sign;
    if (sign !== 0) checksum += sign * keyChecksum(key);
  }
  return { operations: changes, bytes, keys, checksum };
}

/** The account after applying these units. */
export function accountAfter(account: Account, units: readonly Account[]): Account {
  let { keys, checksum } = account;
  for (const unit of units) {
    keys += unit.keys;
    checksum = (checksum + unit.checksum) >>> 0;
  }
  return { keys, checksum };
}
