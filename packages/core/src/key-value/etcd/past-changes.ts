import type { ChangePage, ChangeSpan, PastChanges } from "../../service/interface/service-traits.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { contains, intervalOfFilter } from "../bytes.ts";
import type { RevisionLog } from "../revisions/revision-log.ts";
import type { PastChange } from "../revisions/revision-records.ts";
import type { StoreDraft } from "../store-draft.ts";
import { readWhole, type WholeChange, writeWhole } from "./results.ts";
import { newValuesOf, type Page } from "./revision-requests.ts";

/** A certified page ends when it covers so many changes, selected or not, or has reached this size. */
export const FULL_PAGE = { changes: 1_024, bytes: 524_288 } as const;

/** The revision log for certified reads. The draft must not be committed. */
export function pastChangesOf(draft: StoreDraft): PastChanges | null {
  const { revisionLog } = draft;
  if (revisionLog === null) return null;
  // As for the deletion's next step, its revision is unfinished and its remaining keys still have their values.
  const remaining = draft.deletion === null ? 0 : draft.resumeDeletion().remaining;
  return {
    revision: revisionLog.revision,
    read: (span, workMax) =>
      revisionLog.hasDropped(span.after, draft.revision - remaining)
        ? undefined
        : readPage(draft, revisionLog, span, workMax),
  };
}

/** Decodes `ChangePage.encoded`. Keys and values are views of `bytes`. */
export function decodeChanges(bytes: Uint8Array): WholeChange[] {
  const input = new Reader(bytes);
  const changes: WholeChange[] = [];
  while (input.remaining > 0) changes.push(readWhole(input));
  return changes;
}

function readPage(
  draft: StoreDraft,
  revisionLog: RevisionLog,
  span: ChangeSpan,
  workMax: number,
): ChangePage | undefined {
  const page = select(revisionLog, span, workMax);
  // The search for the new values of unindexed changes has no small bound.
  if (page.changes.some(({ revision }) => revision <= revisionLog.indexedAfter)) return undefined;
  const valueAfter = newValuesOf(revisionLog, { keys: intervalOfFilter(span.filter) }, draft, page);
  const out = new Writer();
  const workEnd = revisionLog.work.units + workMax;
  const endBefore = (next: PastChange | undefined): ChangePage => ({
    last: next === undefined ? span.last : Math.min(span.last, next.number - 1),
    through: next === undefined ? revisionLog.revision : next.revision - 1,
    encoded: out.finish(),
  });
  for (const change of page.changes) {
    if (out.length >= FULL_PAGE.bytes || revisionLog.work.units > workEnd) return endBefore(change);
    const stored = valueAfter(change);
    if (stored === undefined) return undefined;
    writeWhole(out, { ...change, lacksValue: !span.withValues, stored });
  }
  return endBefore(page.next);
}

function select(
  revisionLog: RevisionLog,
  { filter, after, last }: ChangeSpan,
  workMax: number,
): Page<PastChange> {
  const keys = intervalOfFilter(filter);
  const workEnd = revisionLog.work.units + workMax;
  const changes: PastChange[] = [];
  let visited = 0;
  for (const change of revisionLog.chunks.from(({ number }) => number > after)) {
    const isFull = visited >= FULL_PAGE.changes || (visited > 0 && revisionLog.work.units > workEnd);
    if (change.number > last || isFull) return { changes, next: change };
    visited += 1;
    if (contains(keys, change.key)) changes.push(change);
  }
  return { changes, next: undefined };
}
