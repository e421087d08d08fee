import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { keyChecksum } from "./layout.ts";
import type { Operation } from "./sealed-database.ts";

/** An operation, and what it means for what must be found again. */
export interface Change extends Operation {
  /** Whether it puts a key that is not there yet; what is removed is always there. */
  readonly isNew?: boolean;
  /** Whether it is a node of the state's tree, which is in no account. */
  readonly isNode?: boolean;
}

/** What must be found again: how many keys, and the sum of their checksums, modulo 2^32. */
export interface Account {
  readonly keys: number;
  readonly checksum: number;
}

/** How far a store's file is in what the store wrote. */
export interface Progress {
  /** It has all of the runs before this one, */
  readonly run: number;
  /** and of this one all units up to here. */
  readonly position: number;
}

/** The account as it is stored: with what it is the account of, if units may be elsewhere that the file has not. */
export interface StoredAccount extends Account, Partial<Progress> {}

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

/** The account once these units are in it. */
export function accountAfter(account: Account, units: readonly Account[]): Account {
  let { keys, checksum } = account;
  for (const unit of units) {
    keys += unit.keys;
    checksum = (checksum + unit.checksum) >>> 0;
  }
  return { keys, checksum };
}

const REMOVED = 0xffff_ffff;

/** A unit in bytes. */
export function encodeUnit({ operations, keys, checksum, bytes }: Unit): Uint8Array {
  const out = Writer.pooled(bytes + 32 * operations.length + 16);
  out
    .u32(keys >>> 0)
    .u32(checksum >>> 0)
    .u32(operations.length);
  for (const { key, value } of operations) {
    out.bytes(key);
    if (value === null) out.u32(REMOVED);
    else out.bytes(value);
  }
  return out.finish();
}

/** The unit in these bytes, which are our own: their keeper has verified them. */
export function decodeUnit(encoded: Uint8Array): Unit {
  const input = new Reader(encoded);
  const keys = input.u32() | 0;
  const checksum = input.u32();
  const count = input.u32();
  const operations: Operation[] = [];
  let bytes = 0;
  for (let i = 0; i < count; i += 1) {
    const key = Buffer.from(input.bytes(encoded.length));
    const length = input.u32();
    const value = length === REMOVED ? null : input.raw(length);
    bytes += value?.length ?? 0;
    operations.push({ key, value });
  }
  input.end();
  return { operations, keys, checksum, bytes };
}
