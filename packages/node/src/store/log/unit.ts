import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { keyChecksum } from "../file/layout.ts";
import type { Operation } from "../file/sealed-database.ts";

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

/** The point up to which the store's file contains the written units. */
export interface Progress {
  /** The run (one opening of the store). The file contains all units of earlier runs. */
  readonly run: number;
  /** The file contains this run's units up to this position. */
  readonly position: number;
}

/** The stored key count and checksum, plus the log position that they cover if the store has a keeper. */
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

/** The account after applying these units. */
export function accountAfter(account: Account, units: readonly Account[]): Account {
  let { keys, checksum } = account;
  for (const unit of units) {
    keys += unit.keys;
    checksum = (checksum + unit.checksum) >>> 0;
  }
  return { keys, checksum };
}

/** Stands in place of a value's length for an operation that removes its key. */
const REMOVAL_MARKER = 0xffff_ffff;

/** Encodes a unit for the keeper (the signer's journal). */
export function encodeUnit({ operations, keys, checksum, bytes }: Unit): Uint8Array {
  const out = Writer.pooled(bytes + 32 * operations.length + 16);
  out
    .u32(keys >>> 0)
    .u32(checksum >>> 0)
    .u32(operations.length);
  for (const { key, value } of operations) {
    out.bytes(key);
    if (value === null) out.u32(REMOVAL_MARKER);
    else out.bytes(value);
  }
  return out.finish();
}

/** Decodes a unit that {@link encodeUnit} wrote. The keeper has already verified the bytes. */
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
    const value = length === REMOVAL_MARKER ? null : input.raw(length);
    bytes += value?.length ?? 0;
    operations.push({ key, value });
  }
  input.end();
  return { operations, keys, checksum, bytes };
}
