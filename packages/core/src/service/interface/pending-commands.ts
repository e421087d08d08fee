/** The scheduled commands that have not run, as an upgrade needs them. */
export interface PendingCommands {
  /** In any order. */
  commands(): Iterable<Uint8Array>;
  /** The commands that have failed, and that a repetition would pass to the next version. */
  failed?(): Iterable<Uint8Array>;
  /** The answer commands of the outgoing messages that wait, each with the answer null. */
  awaited?(): Iterable<Uint8Array>;
  /** Replaces each command by the result of `change`, unless that is the same array. */
  rewrite(change: (command: Uint8Array) => Uint8Array): void;
}
