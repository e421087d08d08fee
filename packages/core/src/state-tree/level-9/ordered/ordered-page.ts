// How a page of the ordered tree is split and joined. The places of the cuts are part of the state's digest.
import { Leaf } from "../../../wire/merkle.ts";
import { charactersOf } from "../../node.ts";
import { addTo, amountsIn, NO_SUMS, type Total } from "../../totals.ts";
import { endOf, FIRST, keyAt, startOfValue } from "../page-bytes.ts";
import { fits } from "../page-fit.ts";
import { newDraft } from "../workspace.ts";

/** Rising keys fill a page up to this size, which leaves its values room to grow. */
const FILLED_BYTES = 3_800;

/** A page that a split has made, and its lower bound. */
export interface Piece {
  readonly bound: string;
  readonly bytes: Uint8Array;
}

/** Adds the entries before the offset `end` to a total. */
export function addEntries(total: Total, page: Uint8Array, end: number = page.length, withSums = true): void {
  for (let at = FIRST; at < end; at = endOf(page, at))
    addTo(total, 1, withSums ? amountsIn(page, startOfValue(page, at), endOf(page, at)) : NO_SUMS);
}

/** Copies a page that is too large into pages that fit. `added` is the offset of its new entry, if it has one. */
export function splitPage({ bound, bytes }: Piece, added?: number): Piece[] {
  const leftBytesMax =
    added !== undefined && endsRun(bytes, added)
      ? Math.min(FILLED_BYTES, endOf(bytes, added))
      : bytes.length / 2;
  let last = FIRST;
  while (endOf(bytes, endOf(bytes, last)) <= leftBytesMax) last = endOf(bytes, last);
  const cut = endOf(bytes, last);
  const shortest = keyAt(bytes, cut).subarray(0, commonLength(bytes, last, cut) + 1);
  return [
    { bound, bytes: pageWith(bytes.subarray(FIRST, cut)) },
    { bound: charactersOf(shortest), bytes: pageWith(bytes.subarray(cut)) },
  ].flatMap((piece) => (fits(piece.bytes) ? piece : splitPage(piece)));
}

/** A draft of a page with these runs of entries. */
export function pageWith(first: Uint8Array, second?: Uint8Array): Uint8Array {
  const page = newDraft(FIRST + first.length + (second?.length ?? 0));
  page[0] = Leaf.TreePage;
  page.set(first, FIRST);
  if (second !== undefined) page.set(second, FIRST + first.length);
  return page;
}

/**
 * Whether an entry ends the page, or ends a run of similar keys that fills most of the page. Further keys are
 * then likely to follow the entry, and a cut in the middle would leave every page half empty.
 */
function endsRun(page: Uint8Array, at: number): boolean {
  const next = endOf(page, at);
  if (next === page.length) return true;
  return 2 * at > page.length && commonLength(page, FIRST, at) > commonLength(page, at, next);
}

/** The number of bytes with which the keys of two entries both begin. */
function commonLength(page: Uint8Array, first: number, second: number): number {
  const one = keyAt(page, first);
  const other = keyAt(page, second);
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return length;
}
