/** Longest value that etcd's API writes: 1.5 MiB. */
export const LARGE_VALUE_BYTES_MAX = 1_572_864;

/**
 * Limits of ranges, transactions, leases and access rules. They decide results, so a change needs a feature
 * level.
 */
export const STORE_LIMITS = {
  /** The maximum number of keys that all ranges of one transaction return. */
  rangeKeysMax: 1000,
  /** The maximum number of comparisons in a transaction, and of steps in each of its two branches. */
  stepsMax: 128,
  /** The maximum number of keys that one transaction writes or deletes. */
  changesMax: 1000,
  /**
   * The values above `VALUE_BYTES_MAX` that a transaction of the store's own API may delete, since it reads
   * each.
   */
  largeDeletionsMax: 128,
  /**
   * The maximum size of one operation's events (1 MiB): the changed keys, their new values, and up to 38
   * bytes each.
   */
  changeBytesMax: 1_048_576,
  /** A transaction is refused at the next comparison or step once it has done this many units of work. */
  transactionWorkMax: 150_000,
  /** The keys of a lease that one result lists. */
  leaseKeysMax: 1000,
  /** The maximum total size of these keys (192 KiB), so that their list fits into a result. */
  leaseKeyBytesMax: 196_608,
  ttlMillisMin: 1000,
  /** The longest time to live of a lease: 365 days. */
  ttlMillisMax: 31_536_000_000,
  /** While the ordered index is built, one command stops reading pages once it has found this many keys. */
  indexStepKeys: 1024,
  /** While the ordered index is built, one command reads at most this many pages of the state. */
  indexStepPages: 256,
  /** The maximum number of access rules, and of prefixes in each list of a rule. */
  rulesMax: 1000,
} as const;

/** Limits of leases. They decide results, so a change needs a feature level. */
export const LEASE_LIMITS = {
  /** The store has room for twice as many leases, and a client may hold as many as stay free. */
  perClientMax: 150_000,
  keysMax: 250_000,
  /** The maximum total size of one lease's keys (64 MiB), which a gateway lists in memory. */
  keyBytesMax: 67_108_864,
  /** The number of leases that one result lists. */
  pageMax: 10_000,
} as const;

/** Limits of a deletion in steps. They decide results, so a change needs a feature level. */
export const DELETION_LIMITS = {
  /** The keys that one transaction of etcd's API deletes. All writes wait until they are removed. */
  keysMax: 250_000,
  /** The intervals that one transaction leaves to steps. */
  intervalsMax: 128,
  /** A step removes no further key after values of this size: 4 MiB. */
  stepBytes: 4_194_304,
  /** A round begins no further step after this many units of work. */
  roundWork: 60_000,
  /** The same while the store with its revision log has at most `smallStateBytes`. */
  smallRoundWork: 240_000,
  /** 256 MiB. In a larger store most keys need a read from the disk, so that a round would take too long. */
  smallStateBytes: 268_435_456,
  /** While more keys remain, a request of etcd's API waits in its gateway and not in the replicas. */
  queueFromKeys: 6_000,
  /** The same where `smallRoundWork` applies. */
  smallQueueFromKeys: 24_000,
} as const;

/** Limits of the requests of etcd's API. They decide results, so a change needs a feature level. */
export const ETCD_LIMITS = {
  /** The maximum number of comparisons and steps in a transaction, with all nested transactions. */
  partsMax: 1024,
  /** The maximum number of independent puts in one operation. */
  putsMax: 128,
  /** The maximum depth of nested transactions. */
  depthMax: 16,
  /** The maximum number of keys that the comparisons and ranges of one transaction visit. */
  visitedKeysMax: 10_000,
  /** The cuts that one page names, and the bytes between two of them, which fit into one page: 1.5 MiB. */
  cutsMax: 8,
  sectionBytes: 1_572_864,
  /** A page of an old revision or of changes ends after this many units of work. */
  pageWorkMax: 40_000,
  /** The most changes that one transaction undoes without the index of versions. */
  pastChangesMax: 100_000,
} as const;
