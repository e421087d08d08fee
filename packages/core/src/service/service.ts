import type { Entries } from "../state-tree/state-tree.ts";

/** Which service it is. The same commands lead to the same state only under the same version of its rules. */
export interface ServiceId {
  readonly name: string;
  readonly version: string;
}

/**
 * The replicated service: a deterministic state machine. The same operations in the same order must give the same results
 * and the same pages at every replica: no clock, no randomness, no IO, no dependence on platform or locale.
 */
export interface Service {
  /** Absent if its author does not say: such a service runs only in a cluster whose genesis names none. */
  readonly id?: ServiceId;
  /**
   * Executes one operation and returns its result. A throw becomes the same failed outcome at every replica, and must
   * leave the state as it was; {@link MalformedOperation} says that the operation is not one of this service's.
   */
  apply(operation: Uint8Array): Uint8Array;
  /** Answers a question without changing the state. A throw becomes a failed outcome. */
  query(question: Uint8Array): Uint8Array;
  readonly state: PagedState;
}

/** State cut into numbered pages, so that a checkpoint hashes and saves only what changed. */
export interface PagedState {
  /** How many pages there are now; a page may be empty. */
  readonly pageCount: number;
  /** The pages changed since the last call, in ascending order. After construction or `load`: every page. */
  takeDirty(): readonly number[];
  /** A page's bytes: a function of the state alone, never of how it came about. */
  page(index: number): Uint8Array;
  /** Replaces the whole state. The bytes were proven by a checkpoint certificate. */
  load(pages: readonly Uint8Array[]): void;
  /**
   * For a state that is a map, and may grow large: from now on its entries lie in this one, those that it has already among them.
   * They are then hashed, saved and sent to others entry by entry, and change under the service when another state is taken over;
   * pages are not asked for any more.
   */
  moveInto?(entries: Entries): void;
  /**
   * Before that, while commands are executed: copies so many more entries there, and from then on what changes of them. Returns whether all
   * are there.
   */
  copyInto?(entries: Entries, count: number): boolean;
  /**
   * Tells the service the feature level of its cluster, before the first command. Throws a `ConfigurationError` if the service cannot run at
   * that level. The method is part of the state so that it also reaches a service that a program has wrapped.
   */
  setFeatureLevel?(featureLevel: number): void;
}

/** The operation or question is not one that the service knows how to read. The client's fault, and the state is as it was. */
export class MalformedOperation extends Error {
  override readonly name = "MalformedOperation";
}
