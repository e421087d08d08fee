import type { SavedCheckpoint } from "../../../effects/effects.ts";
import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import type { TreeSnapshot } from "../transfer/tree-snapshot.ts";

/** A completed checkpoint of the replicated state: its digest, and the data needed to save and serve it. */
export interface TakenState {
  readonly root: Digest;
  /** The fields of an anchor other than the orderer's part and the proof. */
  readonly opening: { readonly pageCount: number; readonly path: readonly Digest[] };
  /** The changes to write to the disk. */
  readonly saved: Pick<SavedCheckpoint, "pages" | "pageCount" | "nodes">;
  /** Serves this state to peers. */
  readonly snapshot: TreeSnapshot;
}

/** A checkpoint that is being hashed incrementally. Commands that execute meanwhile do not affect it. */
export interface Taking {
  /** Hashes about `bytes` more bytes. Returns null until the checkpoint is complete. */
  advance(bytes: number): TakenState | null;
}

/** A state restored from the disk. */
export interface RestoredState {
  /** The orderer's part of the state. */
  readonly part: Uint8Array;
  readonly taken: TakenState;
}

/** An earlier checkpoint that the disk still holds, because a peer may be fetching that checkpoint. */
export interface OlderCheckpoint {
  readonly seq: SequenceNumber;
  /** The pages in order; null where a page is the same as in the newest checkpoint. */
  readonly pages: Iterable<Uint8Array | null>;
}
