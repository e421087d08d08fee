/** The sizes of the entries that lie in the new tree, and of those that still lie in the old ones. */
export interface MoveProgress {
  readonly movedBytes: number;
  readonly remainingBytes: number;
}

/** The move of a state's entries into the tree of a raised feature level. */
export interface Move {
  readonly progress: MoveProgress;
  /** Moves a bounded number of entries. All replicas must call it at the same points of the order. */
  step(): void;
}
