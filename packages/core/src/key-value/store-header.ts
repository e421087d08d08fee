import { present } from "../kernel/invariant.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { NO_BYTES } from "./bytes.ts";
import { openMovingMap } from "./level-9/moving-maps.ts";
import { type OpenMap, SortedRecords } from "./ordered-map.ts";
import { DELETION_KEY, decodeDeletion, type PendingDeletion } from "./pending-deletion.ts";
import { type PendingWrites, RecordKind, recordKey } from "./pending-writes.ts";
import { RevisionLog } from "./revisions/revision-log.ts";

/**
 * The key of the store's header, which holds the revision, the progress of the move of its ordered maps, and
 * then the index's progress or the marks of the revision log. It exists once revisions are kept.
 */
export const HEADER_KEY: Uint8Array = recordKey(RecordKind.Header);

/** The flags of the header. */
const IS_INDEXED = 1;
const HAS_DELETION = 2;
const IS_MOVING = 4;
const HAS_MOVED = 8;

interface StoreHeader {
  /** The number of the store's last event. */
  readonly revision: number;
  readonly deletion: PendingDeletion | null;
  /** Where the scan for keys that the index lacks continues; null when the index is complete. */
  readonly scanPosition: Uint8Array | null;
  readonly revisionLog: RevisionLog | null;
  /** The key below which the ordered maps are records; null if they all are (level-9/moving-maps.ts). */
  readonly movedTo: Uint8Array | null;
}

/** Opens the ordered maps of a store whose header has this `movedTo`. */
export function mapsAt(movedTo: Uint8Array | null): OpenMap {
  return (kind, records) =>
    movedTo === null ? new SortedRecords(kind, records) : openMovingMap(kind, records, movedTo);
}

/**
 * The revision is 0 while the store keeps none. After a restore, both revisions continue above `restoreMark`.
 */
export function readHeader(writes: PendingWrites, restoreMark: number): StoreHeader {
  const bytes = writes.get(HEADER_KEY);
  if (bytes === undefined) {
    const movedTo = writes.isSorted ? null : NO_BYTES;
    return { revision: 0, deletion: null, scanPosition: NO_BYTES, revisionLog: null, movedTo };
  }
  const input = new Reader(bytes);
  const stored = input.u48();
  const flags = input.u8();
  const deletion =
    (flags & HAS_DELETION) === 0
      ? null
      : decodeDeletion(present(writes.get(DELETION_KEY), "the pending deletion"));
  const progress = (flags & IS_MOVING) === 0 ? NO_BYTES : input.bytes(input.remaining);
  const movedTo = (flags & HAS_MOVED) === 0 ? progress : null;
  const scanPosition = (flags & IS_INDEXED) === 0 ? input.raw(input.remaining) : null;
  const revisionLog = input.remaining === 0 ? null : RevisionLog.read(writes, mapsAt(movedTo), input);
  // An import can have put the etcd revision ahead of the store's own, and a restore keeps that distance.
  if (stored < restoreMark)
    revisionLog?.skipPast(restoreMark + Math.max(0, revisionLog.revision - stored - 1));
  return { revision: Math.max(stored, restoreMark), deletion, scanPosition, revisionLog, movedTo };
}

/** Writes the header and the revision log's new changes, but not the record of the deletion. */
export function writeHeader(
  writes: PendingWrites,
  { revision, deletion, scanPosition, revisionLog, movedTo }: StoreHeader,
): void {
  const isMoving = movedTo !== null && movedTo.length > 0;
  const flags =
    (scanPosition === null ? IS_INDEXED : 0) |
    (deletion === null ? 0 : HAS_DELETION) |
    (isMoving ? IS_MOVING : 0) |
    (movedTo === null ? HAS_MOVED : 0);
  const out = Writer.pooled(88).u48(revision).u8(flags);
  if (isMoving) out.bytes(movedTo);
  revisionLog?.commit(out);
  writes.set(HEADER_KEY, out.raw(scanPosition ?? NO_BYTES).finish());
}
