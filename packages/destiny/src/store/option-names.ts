// The names that each object of options or arguments of the store may have.
import { DELETION_NAMES, PAGE_NAMES } from "@destiny/client/store/parse-transaction";
import type { OptionNames } from "@destiny/core/kernel/options";
import type { CallOptions } from "../transport.ts";
import type {
  LockOptions,
  PagesOptions,
  PutOptions,
  RangeDeletion,
  RangeOptions,
  ReadOptions,
  TransactionOptions,
  WatchOptions,
} from "./types.ts";

export const CALL_NAMES: OptionNames<CallOptions> = {
  timeoutMillis: true,
  signal: true,
  idempotencyKey: true,
};
export const READ_NAMES: OptionNames<ReadOptions> = { ...CALL_NAMES, as: true };
export const PUT_NAMES: OptionNames<PutOptions> = { ...CALL_NAMES, lease: true };
export const LOCK_NAMES: OptionNames<LockOptions> = { timeoutMillis: true, signal: true, ttlMillis: true };
export const WATCH_NAMES: OptionNames<WatchOptions> = {
  ...READ_NAMES,
  key: true,
  prefix: true,
  after: true,
  onProgress: true,
};
export const TRANSACTION_NAMES: OptionNames<TransactionOptions> = { ...READ_NAMES, revisions: true };

export const DELETE_RANGE_NAMES: OptionNames<RangeDeletion & CallOptions> = {
  ...DELETION_NAMES,
  ...CALL_NAMES,
};
export const RANGE_NAMES: OptionNames<RangeOptions> = { ...DELETION_NAMES, ...PAGE_NAMES, ...READ_NAMES };
export const PAGES_NAMES: OptionNames<PagesOptions> = { ...RANGE_NAMES, readAhead: true };
