// Where a page is cut. The places of the cuts are part of the state's digest, so they depend only on the page's
// entries and on the write: a replica that has restarted knows nothing about earlier writes.
import type { SortedPage } from "./sorted-page.ts";
import { Span } from "./span.ts";

/** Rising keys fill a page up to this size, which leaves its values room to grow. */
const FILLED_BYTES = 3_800;

/** A write that does not fit into its page. */
export interface Overflow {
  readonly key: Span;
  readonly slot: number;
  /** 1 for a new key, and 0 for a new value. */
  readonly added: number;
  readonly growth: number;
}

/** The entries from `slot` on go to a new page with this lower bound. A page that is left empty gets the write. */
export interface Cut {
  readonly slot: number;
  readonly bound: Span;
}

/** Chooses the cut as if the write had happened. */
export function cutFor(page: SortedPage, { key, slot, added, growth }: Overflow): Cut {
  const count = page.count + added;
  const bytesBefore = (at: number): number =>
    at <= slot ? page.bytesBefore(at) : page.bytesBefore(at - added) + growth;
  const keyAt = (at: number): Span => (at === slot ? key : page.keyAt(at < slot ? at : at - added));
  const shared = (first: number, second: number): number => {
    const { bytes, start, end } = keyAt(second);
    return keyAt(first).sharedWith(bytes, start, end);
  };
  // A new key that ends the page, or a run of similar keys that fills most of it, is likely to be followed by further
  // keys. A cut in the middle would then leave every page half empty.
  const half = bytesBefore(count) / 2;
  const endsRun =
    slot === count - 1 || (bytesBefore(slot) > half && shared(0, slot) > shared(slot, slot + 1));
  const leftBytesMax = added === 1 && endsRun ? Math.min(FILLED_BYTES, bytesBefore(slot + 1)) : half;
  let cut = 1;
  while (cut + 1 < count && bytesBefore(cut + 1) <= leftBytesMax) cut += 1;
  const shortest = new Uint8Array(
    keyAt(cut)
      .view()
      .subarray(0, shared(cut - 1, cut) + 1),
  );
  return { slot: cut <= slot ? cut : cut - added, bound: Span.of(shortest) };
}
