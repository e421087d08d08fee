import { LIMITS } from "../../wire/limits.ts";

/** Longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1024;
/** Longest value, in bytes. The margin leaves room for a reply's overhead within the limit of a result. */
export const VALUE_BYTES_MAX: number = LIMITS.resultBytesMax - 64;

/** Limits of ranges, transactions, leases and access rules. They decide results, so a change needs a feature level. */
export const STORE_LIMITS = {
  /** Keys that the ranges of one transaction return together. */
  rangeKeysMax: 1000,
  /** Comparisons of a transaction, and steps in each of its two branches. */
  stepsMax: 128,
  /** Keys that one transaction writes or deletes. */
  changesMax: 1000,
  /** The events of one operation together: the changed keys, their new values, and up to 38 bytes for each. 1 MiB. */
  changeBytesMax: 1_048_576,
  leasesMax: 10_000,
  leasesPerClientMax: 1000,
  leaseKeysMax: 1000,
  /** The keys of one lease together, so that their list fits into a result: 192 KiB. */
  leaseKeyBytesMax: 196_608,
  ttlMillisMin: 1000,
  /** 365 days. */
  ttlMillisMax: 31_536_000_000,
  /** Keys that one command adds to the ordered index, plus those of the page that crosses this number. */
  indexStepKeys: 1024,
  /** Pages of the state that one command reads to build the index. */
  indexStepPages: 256,
  /** Access rules, and prefixes in each list of a rule. */
  rulesMax: 1000,
} as const;
