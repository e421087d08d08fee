import type { Invocation } from "../service/interface/invocation.ts";
import type { Entries } from "../state-tree/state-tree.ts";
import { type Interval, NO_BYTES } from "./bytes.ts";
import type { Indexed } from "./key-revisions.ts";
import type { Lease } from "./leases.ts";
import { DELETION_LIMITS, STORE_LIMITS } from "./limits.ts";
import { partsOutside } from "./pending-deletion.ts";
import { StoreRefusal } from "./refusal.ts";
import { StoreDraft } from "./store-draft.ts";

// An operation removes what it can within the limits of one step, and at least one key, which begins its revision. It leaves the
// other keys to later steps (docs/design.md#large-deletions).

/**
 * Deletes the keys of an interval, and returns their number. `reserved` changes are kept free for the
 * operation's puts. `beforeRemoval` gets the keys that are not left to steps.
 */
export function deleteInterval(
  draft: StoreDraft,
  keys: Interval,
  reserved: number,
  beforeRemoval: (found: Indexed) => void,
): number {
  const before = draft.changes;
  for (const part of partsOutside(draft.deletion, keys)) {
    const room = Math.max(0, STORE_LIMITS.changesMax - reserved - draft.changes);
    const { keys: found, isCut } = draft.batch(part, room + 1);
    let hasMore = isCut;
    for (const each of found) {
      if (draft.changes > 0 && (found.length > room || draft.isFull)) {
        hasMore = true;
        break;
      }
      beforeRemoval(each);
      draft.delete(each.key.slice());
    }
    if (hasMore) postponeInterval(draft, part);
  }
  return draft.changes - before;
}

/** Deletes the keys of a lease that ends. This is never refused. */
export function deleteKeysOf(draft: StoreDraft, lease: Lease): void {
  const count = lease.keys > STORE_LIMITS.changesMax ? 1 : lease.keys;
  draft.deleteUntilFull(draft.leases.keysOf(lease, count));
  const remaining = lease.keys - draft.changes;
  if (remaining > 0) draft.postpone({ remaining, lease: lease.id, intervals: [] });
}

/** Removes the next keys of the pending deletion, at the revisions of the operation that has deleted them. */
export function runDeletionStep(entries: Entries, invocation: Invocation): Uint8Array {
  const draft = new StoreDraft(entries, 0, invocation);
  const { lease, intervals, remaining } = draft.resumeDeletion();
  const { changesMax } = STORE_LIMITS;
  const keys = lease === 0 ? [] : draft.leases.keysOf({ id: lease }, changesMax);
  for (const interval of intervals) {
    const batch = draft.keysOf(interval, changesMax - keys.length);
    keys.push(...batch.keys);
    if (batch.isCut) break;
  }
  draft.deleteUntilFull(keys);
  if (draft.changes < remaining) draft.postpone({ remaining: remaining - draft.changes, lease, intervals });
  draft.commit(invocation);
  return NO_BYTES;
}

function postponeInterval(draft: StoreDraft, keys: Interval): void {
  const { keysMax, intervalsMax } = DELETION_LIMITS;
  const intervals = [...(draft.deletion?.intervals ?? []), keys];
  const count = draft.count(keys, keysMax);
  if (draft.changes + count > keysMax || intervals.length > intervalsMax) {
    const limit = `one operation may delete ${keysMax} keys in ${intervalsMax} ranges`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: delete in parts`);
  }
  draft.postpone({ remaining: (draft.deletion?.remaining ?? 0) + count, lease: 0, intervals });
}
