// The names that each object of options or arguments of the store may have.
import type { OptionNames } from "@destiny/core/kernel/options";
import type { CallOptions } from "../transport.ts";
import type {
  Conditions,
  LockOptions,
  PutOptions,
  RangeDeletion,
  RangeOptions,
  RangeQuery,
  ReadOptions,
  Transaction,
  TransactionOptions,
  WatchOptions,
} from "./types.ts";

export const CALL_NAMES: OptionNames<CallOptions> = { timeoutMillis: true, signal: true };
export const READ_NAMES: OptionNames<ReadOptions> = { ...CALL_NAMES, as: true };
export const PUT_NAMES: OptionNames<PutOptions> = { ...CALL_NAMES, lease: true };
export const LOCK_NAMES: OptionNames<LockOptions> = { ...CALL_NAMES, ttlMillis: true };
export const WATCH_NAMES: OptionNames<WatchOptions> = {
  ...READ_NAMES,
  key: true,
  prefix: true,
  after: true,
  onProgress: true,
};
export const TRANSACTION_NAMES: OptionNames<TransactionOptions> = { ...READ_NAMES, revisions: true };

export const DELETION_NAMES: OptionNames<RangeDeletion> = { prefix: true, from: true, to: true, limit: true };
export const DELETE_RANGE_NAMES: OptionNames<RangeDeletion & CallOptions> = {
  ...DELETION_NAMES,
  ...CALL_NAMES,
};
export const QUERY_NAMES: OptionNames<RangeQuery> = {
  ...DELETION_NAMES,
  after: true,
  reverse: true,
  keysOnly: true,
};
export const RANGE_NAMES: OptionNames<RangeOptions> = { ...QUERY_NAMES, ...READ_NAMES };

export const TRANSACTION_MEMBERS: OptionNames<Transaction> = { compare: true, success: true, failure: true };
export const COMPARISON_MEMBERS: OptionNames<Conditions & { key: string }> = {
  ...{ key: true, value: true, digest: true, exists: true },
  ...{ version: true, createRevision: true, modRevision: true, lease: true },
};
