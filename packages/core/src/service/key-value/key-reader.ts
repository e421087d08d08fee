import { present } from "../../kernel/invariant.ts";
import { compareBytes, type Interval, remainderOf } from "./bytes.ts";
import type { PastChange } from "./change-history.ts";
import { ETCD_LIMITS, STORE_LIMITS } from "./limits.ts";
import { nameOf } from "./pending-writes.ts";
import { StoreRefusal } from "./refusal.ts";
import type { Revisions } from "./results.ts";
import type { StoreDraft } from "./store-draft.ts";

/** The index is read in batches of this many keys, because a reader may stop at any key. */
const BATCH_KEYS = 256;
/** Reading this many bytes of a value counts as the visit of one more key. */
const BYTES_PER_VISIT = 4096;

/** A key with its revisions. `copy` is the value, if that is at hand. */
export interface VisitedKey {
  readonly key: Uint8Array;
  readonly revisions: Revisions;
  readonly copy: Uint8Array | undefined;
}

/** Reads keys at the newest or an older revision, and counts the work of one transaction. */
export class KeyReader {
  readonly #draft: StoreDraft;
  #visitsLeft: number;
  #changesLeft: number = ETCD_LIMITS.historyChangesMax + STORE_LIMITS.changesMax;

  constructor(draft: StoreDraft, visitsMax: number) {
    this.#draft = draft;
    this.#visitsLeft = visitsMax;
  }

  /** Counts the visit of one key. Returns false if the transaction may visit no more keys. */
  mayVisit(): boolean {
    this.#visitsLeft -= 1;
    return this.#visitsLeft >= 0;
  }

  valueOf({ key, copy }: VisitedKey): Uint8Array {
    const value = present(copy ?? this.#draft.value(key), "a value for each key of the index");
    this.#visitsLeft -= Math.floor(value.length / BYTES_PER_VISIT);
    return value;
  }

  /** The keys of an interval in ascending order, as they were at an etcd revision that is not compacted. The revision 0 is the newest. */
  *keysAt(interval: Interval, revision = 0): Generator<VisitedKey> {
    const undone = revision === 0 ? [] : this.#firstChangesAfter(revision, interval);
    for (const current of this.#currentKeys(interval)) {
      let order = 1;
      for (let change = undone.at(-1); change !== undefined && order !== 0; change = undone.at(-1)) {
        order = compareBytes(change.key, current.key);
        if (order > 0) break;
        yield* keyBefore(change);
        undone.pop();
      }
      if (order !== 0) yield current;
    }
    for (const change of undone.reverse()) yield* keyBefore(change);
  }

  *#currentKeys(interval: Interval): Generator<VisitedKey> {
    for (let rest = interval; ; ) {
      const batch = this.#draft.list(rest, BATCH_KEYS);
      for (const { key, etcdRevisions, copy } of batch) yield { key, revisions: etcdRevisions, copy };
      const last = batch[BATCH_KEYS - 1];
      if (last === undefined) return;
      rest = remainderOf(rest, last.key, false);
    }
  }

  /** For each key of the interval that has changed after a revision, its first such change. The keys are in descending order. */
  #firstChangesAfter(revision: number, interval: Interval): PastChange[] {
    const first = new Map<string, PastChange>();
    const history = present(this.#draft.history, "a history for an old revision");
    const { changes, visited } = history.changesAfter(revision, interval);
    this.#changesLeft -= visited;
    if (this.#changesLeft < 0) {
      const limit = `one transaction may look back over ${ETCD_LIMITS.historyChangesMax} changes`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: read old revisions in separate calls`);
    }
    for (const change of changes) {
      const name = nameOf(change.key);
      if (!first.has(name)) first.set(name, change);
    }
    return [...first.values()].sort((a, b) => compareBytes(b.key, a.key));
  }
}

function keyBefore({ key, before }: PastChange): VisitedKey[] {
  return before === null ? [] : [{ key, revisions: before.revisions, copy: before.value }];
}
