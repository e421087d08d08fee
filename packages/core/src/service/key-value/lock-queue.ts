import { STORE_LIMITS } from "./limits.ts";

// The keys of a lock, as in etcd. Each contender puts the key `NAME/LEASE` under its own lease, and the key
// that was created first holds the lock. The library and the gateway both use these functions, so their
// locks exclude each other.

/** A key of the store, with its lease (0 for none) and the revision at which the key was created. */
export interface LockEntry {
  readonly key: string;
  readonly lease: number;
  readonly createRevision: number;
}

/** The key with which the holder of a lease contends for the lock `name`. */
export function lockKeyOf(name: string, lease: number): string {
  return `${name}/${lease}`;
}

/** The range that contains all keys of a lock, in the largest pages that the store allows. */
export function lockRangeOf(name: string): {
  readonly prefix: string;
  readonly keysOnly: true;
  readonly limit: number;
} {
  return { prefix: `${name}/`, keysOnly: true, limit: STORE_LIMITS.rangeKeysMax };
}

/** Returns the holder of a lock and then its waiters in order, from the entries of its range. Other keys in the range are left out. */
export function lockQueueOf(name: string, entries: readonly LockEntry[]): LockEntry[] {
  const contenders = entries.filter(({ key, lease }) => lease !== 0 && key === lockKeyOf(name, lease));
  return contenders.sort((a, b) => a.createRevision - b.createRevision);
}
