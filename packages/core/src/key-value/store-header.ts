import { present } from "../kernel/invariant.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { NO_BYTES } from "./bytes.ts";
import { ChangeHistory } from "./history/change-history.ts";
import { DELETION_KEY, decodeDeletion, type PendingDeletion } from "./pending-deletion.ts";
import { type PendingWrites, RecordKind, recordKey } from "./pending-writes.ts";

/**
 * The key of the store's header, which holds the revision, and then the index's progress or the marks of the
 * history. It exists once revisions are kept.
 */
export const HEADER_KEY: Uint8Array = recordKey(RecordKind.Header);

/** The flags of the header. */
const IS_INDEXED = 1;
const HAS_DELETION = 2;

interface StoreHeader {
  /** The number of the store's last event. */
  readonly revision: number;
  readonly deletion: PendingDeletion | null;
  /** Where the scan for keys that the index lacks continues; null when the index is complete. */
  readonly scanPosition: Uint8Array | null;
  readonly history: ChangeHistory | null;
}

/** Null while the store keeps no revisions. After a restore, both revisions continue above `restoreMark`. */
export function readHeader(writes: PendingWrites, restoreMark: number): StoreHeader | null {
  const bytes = writes.get(HEADER_KEY);
  if (bytes === undefined) return null;
  const input = new Reader(bytes);
  const stored = input.u48();
  const flags = input.u8();
  const deletion =
    (flags & HAS_DELETION) === 0
      ? null
      : decodeDeletion(present(writes.get(DELETION_KEY), "the pending deletion"));
  const scanPosition = (flags & IS_INDEXED) === 0 ? input.raw(input.remaining) : null;
  const history = input.remaining === 0 ? null : ChangeHistory.read(writes, input);
  // An import can have put the etcd revision ahead of the store's own, and a restore keeps that distance.
  if (stored < restoreMark) history?.skipPast(restoreMark + Math.max(0, history.revision - stored - 1));
  return { revision: Math.max(stored, restoreMark), deletion, scanPosition, history };
}

/** Writes the header and the history's new changes, but not the record of the deletion. */
export function writeHeader(
  writes: PendingWrites,
  { revision, deletion, scanPosition, history }: StoreHeader,
): void {
  const flags = (scanPosition === null ? IS_INDEXED : 0) | (deletion === null ? 0 : HAS_DELETION);
  const out = Writer.pooled(88).u48(revision).u8(flags);
  history?.commit(out);
  writes.set(HEADER_KEY, out.raw(scanPosition ?? NO_BYTES).finish());
}
