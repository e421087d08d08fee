import type { JobWork } from "./job-work.ts";
import type { Preparation } from "./preparation.ts";

/** The code of the refusal to read an entry whose conversion fails. */
export const CONVERSION_FAILED = "CONVERSION_FAILED";

/** An entry that could not be converted or indexed. */
export interface FailedEntry {
  readonly key: string;
  /** The cause, in a sentence that names the entry. */
  readonly error: string;
}

/** How far the entries and indexes of one collection are from the form that the running version declares. */
export interface CollectionProgress {
  readonly collection: string;
  /** Whether steps still run. If not, only failed entries remain. */
  readonly isRunning: boolean;
  /** The number of entries when the work began. */
  readonly total: number;
  /** The number of entries that are not converted and indexed yet, failed entries included. */
  readonly remaining: number;
  readonly failed: number;
  /** The first few failed entries, in the order of their keys. */
  readonly failures: readonly FailedEntry[];
  /** The versions whose `convertEach` or `repairEach` the remaining entries may need, the oldest first. */
  readonly versions: readonly string[];
  /** The indexes that are being built, and refuse lookups. */
  readonly building: readonly string[];
  /** The fields whose sums are being built, if there are any. */
  readonly summing?: readonly string[];
  /** The indexes that are being deleted. */
  readonly dropping: readonly string[];
}

/** A difference between a declared index and the stored one. */
export interface IndexChange {
  readonly collection: string;
  /** Empty if the whole collection has other summed fields. */
  readonly index: string;
  readonly kind: "added" | "removed" | "changed" | "summed";
}

/** How declared indexes are compared with the stored ones. */
export interface IndexCheck {
  /** How many entries are checked in an indexed collection of this size. */
  readonly countOf: (size: number) => number;
  /** Whether changed indexes are built anew. Every replica must then check the same state. */
  readonly rebuilds: boolean;
  /** Gets the error if one of a collection's first entries does not fit the schema. */
  readonly onUnfit?: (error: unknown) => void;
}

/**
 * The work that a state does between commands: it converts entries, and builds and deletes indexes
 * (docs/design.md#conversions).
 */
export interface BackgroundWork {
  /** Whether {@link step} has work. The answer depends only on the replicated state. */
  isPending(): boolean;
  /**
   * Does a bounded part of the work. Every replica must call it at the same position in the order. `onError`
   * gets the error of each entry that fails, and must not throw.
   */
  step(onError?: (error: Error) => void): void;
  /** The collections that have unfinished work or failed entries. */
  progress(): CollectionProgress[];
  /** Throws a `ConfigurationError` if stored entries need a conversion that the program lacks, or `destiny migrate`. */
  checkProgram(): void;
  /** Finds the indexes that were edited without a new version. */
  checkIndexes(check: IndexCheck): IndexChange[];
  /** May change the state, so it must be called directly before each checkpoint, and only then. */
  beforeCheckpoint(): void;
  readonly preparation: Preparation;
  readonly jobs: JobWork;
}
