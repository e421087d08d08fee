// Room for the pages that one write builds, before they are copied into the `PageMemory`.
import { COPIED_BYTES_MAX } from "../page-memory.ts";

/** Longer pages get arrays of their own. A full page with one more entry is shorter. */
export const DRAFT_BYTES_MAX: number = COPIED_BYTES_MAX;

const WORKSPACE = new ArrayBuffer(8 * DRAFT_BYTES_MAX);
let used = 0;

/** Room for a page, which the caller must fill. It is valid until the next {@link discardDrafts}. */
export function newDraft(length: number): Uint8Array {
  if (length > DRAFT_BYTES_MAX || used + length > WORKSPACE.byteLength) return new Uint8Array(length);
  used += length;
  return new Uint8Array(WORKSPACE, used - length, length);
}

/** To be called before each write. */
export function discardDrafts(): void {
  used = 0;
}
