import type { WholeChange } from "@destiny/core/key-value/etcd/results";

/** The selected changes up to the event `last`, and so all of them up to the revision `through`. */
export interface NewPage {
  readonly changes: readonly WholeChange[];
  readonly last: number;
  readonly through: number;
  /** Whether the reader is probably behind. */
  readonly isFull: boolean;
}

/** How far a reader has read, and how far it must read even if none of its keys has changed. */
export interface ReaderPosition {
  /** The number of an event. */
  examined: number;
  /** Revisions. */
  through: number;
  wanted: number;
}

/** How a reader at the end of the history learns of new changes. */
export interface NewChanges {
  /** Waits for the page after the reader's position. Resolves with null if a query must read that page. */
  next(): Promise<NewPage | null>;
  /** Called when the reader wants a later revision. */
  onWanted(): void;
  /** Called when the reader skips changes that have left the history. */
  onGap?(): void;
  close(): void;
}
