import type { Entries, Entry, OrderedEntries, ScannedPage } from "./entries.ts";
import type { Branch } from "./node.ts";
import type { SortedEntries } from "./sorted-entries.ts";

/** The part of the state that has the entries of `Entries.ordered`. Only its values have amounts. */
export const ORDERED_PART = 15;

/** The byte before a service's keys in the state tree. */
export const SERVICE_PART = 4;

/** The entries of a `StateTree`, in the form of one feature level. The first byte of a key names its part. */
export interface TreeContent extends Pick<Entries, "get" | "put" | "delete" | "entries"> {
  /** The root of all nodes. It is read at each capture. */
  readonly root: Branch;
  /** The entries of {@link ORDERED_PART}, whose keys lack that byte. */
  readonly ordered: OrderedEntries;
  readonly sorted?: SortedEntries | undefined;
  readAhead(keys: () => readonly Uint8Array[]): void;
  /** The entries whose keys begin with this byte. They never change. */
  part(first: number): Iterable<Entry>;
  /** As `TreeView.scan`. The returned keys lack the byte of their part. */
  scan(part: number, position: Uint8Array): ScannedPage;
  /** The size of the entries whose keys begin with this byte, which must be below 16. It depends only on them. */
  bytesOf(first: number): number;
}
