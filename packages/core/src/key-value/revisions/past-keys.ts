import { compareBytes } from "../../kernel/bytes.ts";
import type { Interval } from "../bytes.ts";
import { nameOf } from "../pending-writes.ts";
import type { Revisions, Stored } from "../results.ts";
import type { RevisionChunks } from "./revision-chunks.ts";
import type { PastChange, Position } from "./revision-records.ts";

/** A key with its revisions. `copy` and `size` are the value and its size, if they are at hand. */
export interface VisitedKey {
  readonly key: Uint8Array;
  readonly revisions: Revisions;
  readonly copy: Uint8Array | undefined;
  readonly size?: number | undefined;
}

/**
 * A key as it was at some time. Absent keys are listed too, so that a reader can stop between any two keys.
 */
export type PastKey = VisitedKey | { readonly key: Uint8Array; readonly revisions: null };

/** The position after all changes of a revision. */
export function endOfRevision(revision: number): Position {
  return { revision, number: 2 ** 48 - 2 };
}

/** Gives ascending keys as they were before some changes. */
export function* undone(keys: Iterable<PastKey>, changes: readonly PastChange[]): Generator<PastKey> {
  const first = new Map<string, PastChange>();
  for (const change of changes) {
    const name = nameOf(change.key);
    if (!first.has(name)) first.set(name, change);
  }
  const sorted = [...first.values()].sort((a, b) => compareBytes(a.key, b.key));
  for (const [later, change] of paired(keys, sorted.values()))
    yield change === undefined ? later : pastKeyOf(later.key, change.before);
}

/**
 * Gives the committed keys of an interval as they were at a position, after which all changes follow
 * `indexedAfter`. A key's search begins at its first indexed change after the position, or else at its newest
 * version. Each version names the revision that has the one before.
 */
export function* rewound(
  keys: Iterable<PastKey>,
  chunks: RevisionChunks,
  interval: Interval,
  position: Position,
): Generator<PastKey> {
  for (const [newest, indexed] of paired(keys, chunks.versions.keysAfter(interval, position))) {
    const { key } = newest;
    let past = indexed?.place === undefined ? newest : pastKeyOf(key, chunks.at(indexed.place).before);
    while (past.revisions !== null && past.revisions.modRevision > position.revision) {
      const { createRevision, modRevision } = past.revisions;
      past = pastKeyOf(key, createRevision > position.revision ? null : chunks.find(key, modRevision).before);
    }
    yield past;
  }
}

export function pastKeyOf(key: Uint8Array, stored: Stored | null): PastKey {
  return stored === null
    ? { key, revisions: null }
    : { key, revisions: stored.revisions, copy: stored.value };
}

/** Merges two ascending sequences. A key that only `others` has is paired with its absence. */
function* paired<Other extends { readonly key: Uint8Array }>(
  keys: Iterable<PastKey>,
  others: Iterator<Other>,
): Generator<[PastKey, Other | undefined]> {
  const next = (): Other | undefined => others.next().value;
  let other = next();
  for (const each of keys) {
    for (; other !== undefined && compareBytes(other.key, each.key) < 0; other = next())
      yield [pastKeyOf(other.key, null), other];
    const isSame = other !== undefined && compareBytes(other.key, each.key) === 0;
    yield [each, isSame ? other : undefined];
    if (isSame) other = next();
  }
  for (; other !== undefined; other = next()) yield [pastKeyOf(other.key, null), other];
}
