import { joinBytes } from "../../kernel/bytes.ts";
import { present } from "../../kernel/invariant.ts";
import { LIMITS } from "../../wire/limits.ts";
import { contains, NO_BYTES } from "../bytes.ts";
import { CHOSEN_ID_BYTES } from "../lease-id.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { nameOf } from "../pending-writes.ts";
import type { Stored } from "../results.ts";
import { endOfRevision, pastKeyOf, rewound } from "../revisions/past-keys.ts";
import type { RevisionLog } from "../revisions/revision-log.ts";
import { type PastChange, REPLACED_BYTES, type Replaced } from "../revisions/revision-records.ts";
import type { StoreDraft } from "../store-draft.ts";
import type { EtcdRequest } from "./requests.ts";
import type { EtcdAnswer, WholeChange } from "./results.ts";

/** The size of a result with changes, apart from the changes. */
const CHANGES_HEAD_BYTES = 23;
/** An upper bound on the size of a {@link WholeChange} without its key and values. */
const WHOLE_BYTES = 96;
const PAGE_BYTES = {
  changes: LIMITS.resultBytesMax,
  feed: LIMITS.resultBytesMax,
  largeFeed: LIMITS.largeBytesMax,
};

type ChangesRequest = Extract<EtcdRequest, { readonly after: number }>;

/** Selected changes, and the change before which they end; undefined at the end of the revision log. */
export interface Page<Change> {
  readonly changes: Change[];
  readonly next: PastChange | undefined;
}

/**
 * Finds the event after which a watch from a revision begins. `newest` is the number of the store's newest
 * event.
 */
export function locate(revisionLog: RevisionLog, revision: number, newest: number): EtcdAnswer {
  const [first] = revision === 0 ? [] : revisionLog.chunks.from((change) => change.revision >= revision);
  const after = first === undefined ? newest : first.number - 1;
  return { type: "located", after, compacted: revisionLog.oldestWatched };
}

/** Answers with a page of changes. The first selected change is listed whatever its size. */
export function readChanges(
  revisionLog: RevisionLog,
  request: ChangesRequest,
  draft: StoreDraft,
): EtcdAnswer {
  const failed = { type: "failed", failure: "compacted", compacted: revisionLog.oldestWatched } as const;
  if (revisionLog.hasDropped(request.after, draft.revision)) return failed;
  const endBefore = (next: PastChange | undefined): { last: number; through: number } =>
    next === undefined
      ? { last: draft.revision, through: revisionLog.revision }
      : { last: next.number - 1, through: next.revision - 1 };
  const page = select(revisionLog, request, draft);
  if (request.type === "changes") {
    const changes = request.withValues ? page.changes : page.changes.map(withoutValue);
    return { type: "changes", changes, ...endBefore(page.next) };
  }
  const whole = complete(revisionLog, request, draft, page);
  return whole === null ? failed : { type: "feed", changes: whole.changes, ...endBefore(whole.next) };
}

/** Selects changes until a result is full or enough changes are visited. */
function select(
  revisionLog: RevisionLog,
  { type, keys, after, withValues }: ChangesRequest,
  draft: StoreDraft,
): Page<PastChange> {
  const changes: PastChange[] = [];
  const workEnd = revisionLog.work.units + ETCD_LIMITS.pageWorkMax;
  let bytesLeft = PAGE_BYTES[type] - CHANGES_HEAD_BYTES;
  let visited = 0;
  let lastRevision = 0;
  const endsBefore = ({ revision }: PastChange): boolean =>
    (visited >= ETCD_LIMITS.visitedKeysMax && revision > lastRevision) ||
    (visited > 0 && revisionLog.work.units > workEnd);
  for (const change of revisionLog.chunks.from(({ number }) => number > after)) {
    if (endsBefore(change)) return { changes, next: change };
    visited = visited + 1;
    lastRevision = change.revision;
    if (!contains(keys, change.key)) continue;
    bytesLeft -= REPLACED_BYTES + previousBytesOf(change, withValues);
    if (bytesLeft < 0 && changes.length > 0) return { changes, next: change };
    if (bytesLeft < 0) draft.checkIsAlone();
    changes.push(change);
  }
  return { changes, next: undefined };
}

/** Adds the new values, as far as they fit. Returns null if an unindexed change lacks one of them. */
function complete(
  revisionLog: RevisionLog,
  request: ChangesRequest,
  draft: StoreDraft,
  page: Page<PastChange>,
): Page<WholeChange> | null {
  const valueAfter = newValuesOf(revisionLog, request, draft, page);
  const changes: WholeChange[] = [];
  const workEnd = revisionLog.work.units + ETCD_LIMITS.pageWorkMax;
  let bytes = CHANGES_HEAD_BYTES;
  for (const change of page.changes) {
    const stored = valueAfter(change);
    if (stored === undefined) return null;
    bytes +=
      WHOLE_BYTES +
      change.key.length +
      (stored?.value.length ?? 0) +
      previousBytesOf(change, request.withValues);
    const isFull = bytes > PAGE_BYTES[request.type] || revisionLog.work.units > workEnd;
    if (isFull && changes.length > 0) return { changes, next: change };
    if (bytes > LIMITS.resultBytesMax) draft.checkIsAlone();
    const lacksValue = change.lacksValue || !request.withValues || bytes > LIMITS.largeBytesMax;
    changes.push({ ...change, lacksValue, stored });
  }
  return { changes, next: page.next };
}

/**
 * Returns a function that gives the new value of a page's change: what the key's next change has replaced, or
 * else the newest value.
 */
export function newValuesOf(
  revisionLog: RevisionLog,
  { keys }: Pick<ChangesRequest, "keys">,
  draft: StoreDraft,
  { changes, next }: Page<PastChange>,
): (change: PastChange) => Stored | null | undefined {
  const { chunks } = revisionLog;
  const unindexed =
    next === undefined || changes.length === 0
      ? []
      : chunks.unindexedAfter(next.revision - 1, keys).changes.filter(({ number }) => number >= next.number);
  const successors = successorsOf(changes.concat(unindexed));
  return (change) => {
    const successor = successors.get(change.number);
    if (successor !== undefined) return successor.lacksValue ? undefined : successor.before;
    if (change.isDeletion) return null;
    const found = draft.get(change.key);
    const newest = found && { value: found.value, revisions: found.etcdRevisions };
    return next === undefined ? newest : rewoundTo(revisionLog, change, newest);
  };
}

/** The new value of a put, or of a key's last unindexed change. */
function rewoundTo(
  { chunks, indexedAfter }: RevisionLog,
  change: PastChange,
  newest: Stored | null,
): Stored | null {
  const { key } = change;
  const position = change.revision > indexedAfter ? change : endOfRevision(indexedAfter);
  const [past] = rewound(
    [pastKeyOf(key, newest)],
    chunks,
    { start: key, end: joinBytes(key, [0]) },
    position,
  );
  return past?.revisions ? { revisions: past.revisions, value: present(past.copy, "a past value") } : null;
}

/** For the number of each change, the next change of the same key. */
function successorsOf(changes: readonly PastChange[]): Map<number, PastChange> {
  const successors = new Map<number, PastChange>();
  const newest = new Map<string, number>();
  for (const change of changes) {
    const name = nameOf(change.key);
    const earlier = newest.get(name);
    if (earlier !== undefined) successors.set(earlier, change);
    newest.set(name, change.number);
  }
  return successors;
}

function previousBytesOf({ before }: Replaced, withValues: boolean): number {
  if (before === null) return 0;
  return (
    (withValues ? before.value.length : 0) +
    (before.revisions.chosenLease === undefined ? 0 : CHOSEN_ID_BYTES)
  );
}

function withoutValue({ number, revision, before }: Replaced): Replaced {
  return { number, revision, before: before && { ...before, value: NO_BYTES }, lacksValue: true };
}
