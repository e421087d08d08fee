import { present } from "../kernel/invariant.ts";
import { Writer } from "../wire/writer.ts";
import { contains, type Interval, NO_BYTES, remainderOf } from "./bytes.ts";
import type { WithValues } from "./etcd/requests.ts";
import { DELETION_LIMITS, ETCD_LIMITS, STORE_LIMITS } from "./limits.ts";
import { StoreRefusal } from "./refusal.ts";
import { endOfRevision, type PastKey, rewound, undone, type VisitedKey } from "./revisions/past-keys.ts";
import type { RevisionLog } from "./revisions/revision-log.ts";
import type { StoreDraft } from "./store-draft.ts";

/** The index is read in batches of this many keys, because a reader may stop at any key. */
const BATCH_KEYS = 256;
/** Reading this many bytes of a value counts as the visit of one more key. */
const BYTES_PER_VISIT = 4096;
const UNREAD = { revisions: { createRevision: 0, modRevision: 0, version: 0, lease: 0 }, copy: undefined };

/** Reads keys at the newest or an older revision, and counts the work of one transaction. */
export class KeyReader {
  readonly #draft: StoreDraft;
  #visitsLeft: number;
  #changesLeft: number = ETCD_LIMITS.pastChangesMax + STORE_LIMITS.changesMax;
  /** The work at which reads of old revisions stop. */
  #workEnd: number | undefined;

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

  /** The bytes that a range lists for a key's value. */
  listedOf(visited: VisitedKey, withValues: WithValues): Uint8Array {
    if (withValues !== "sizes") return withValues ? this.valueOf(visited) : NO_BYTES;
    return new Writer(4).u32(visited.size ?? this.valueOf(visited).length).finish();
  }

  /**
   * The keys of an interval in ascending order, as they were at an etcd revision that is not compacted. The
   * revision 0 is the newest. Once `mayVisit` fails, a key only tells where to continue. The caller will read
   * the values of the first `values` keys.
   */
  keysAt(interval: Interval, revision = 0, values = 0): Generator<VisitedKey> {
    if (revision === 0) return this.newestKeys(interval, values);
    const revisionLog = present(this.#draft.revisionLog, "a revision log for an old revision");
    if (revision === revisionLog.revision) return this.newestKeys(interval, values);
    return this.#existing(this.#pastKeys(revisionLog, interval, revision, values), revisionLog);
  }

  /** The first `count` of the newest keys of an interval. Otherwise as {@link keysAt}. */
  *newestKeys(
    interval: Interval,
    values = 0,
    count: number = Number.POSITIVE_INFINITY,
  ): Generator<VisitedKey> {
    for (let rest = interval, listed = 0; listed < count;) {
      const wanted = Math.min(BATCH_KEYS, count - listed);
      const { keys, isCut } = this.#draft.batch(rest, wanted);
      if (values - listed > 1) this.#draft.readAhead(keys, values - listed);
      for (const { key, etcdRevisions, copy, size } of keys)
        yield { key, revisions: etcdRevisions, copy, size };
      const last = isCut ? keys.at(-1) : keys[wanted - 1];
      if (last === undefined) return;
      if (isCut) this.#visitsLeft -= DELETION_LIMITS.stepBytes / BYTES_PER_VISIT;
      rest = remainderOf(rest, last.key, false);
      listed += keys.length;
    }
  }

  /** Undoes the changes of the running operation, then the indexed changes, then the unindexed ones. */
  #pastKeys(
    revisionLog: RevisionLog,
    interval: Interval,
    revision: number,
    values: number,
  ): Generator<PastKey> {
    const { chunks, uncommitted, indexedAfter } = revisionLog;
    const { changes, visited } = chunks.unindexedAfter(revision, interval);
    revisionLog.work.units += uncommitted.length;
    this.#changesLeft -= visited + uncommitted.length;
    if (this.#changesLeft < 0) {
      const limit = `one transaction may look back over ${ETCD_LIMITS.pastChangesMax} changes`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: read old revisions in separate calls`);
    }
    const own = uncommitted.filter(({ key }) => contains(interval, key));
    const committed = undone(this.newestKeys(interval, values), own);
    const position = endOfRevision(Math.max(revision, indexedAfter));
    return undone(rewound(committed, chunks, interval, position), changes);
  }

  /** Leaves the absent keys out. They count as visits, and the work is limited too. */
  *#existing(keys: Iterable<PastKey>, { work }: RevisionLog): Generator<VisitedKey> {
    this.#workEnd ??= work.units + ETCD_LIMITS.pageWorkMax;
    for (const past of keys) {
      if (past.revisions !== null) yield past;
      else if (!this.mayVisit()) yield { key: past.key, ...UNREAD };
      if (work.units > this.#workEnd) this.#visitsLeft = 0;
    }
  }
}
