// Before the switch to another version, replicas build its indexes and sums beside the running version's
// (docs/design.md#conversions).
import type { KeyType } from "./collection-types.ts";

/** A conversion that a stored entry still needs, as the catalog lists it. */
export interface DueConversion {
  readonly version: string;
  readonly undoes?: string;
}

/** What the next version makes of one entry, in the order of its indexes and of its summed fields. */
export interface Derived {
  readonly indexKeys: readonly (string | undefined)[];
  readonly amounts: readonly string[];
}

/** One collection in the next version. */
export interface NextCollection {
  readonly keyType: KeyType | undefined;
  readonly unique: ReadonlySet<string>;
  readonly sums: readonly string[];
  readonly indexes: readonly string[];
  /** Runs the conversions and key functions. Returns a sentence that names the entry if one of them fails. */
  derive(key: string, json: Uint8Array, due: readonly DueConversion[]): Derived | string;
}

/** The version for which a state is prepared. */
export interface NextVersion {
  /** The collections that have indexes, sums or a conversion. */
  readonly collections: ReadonlyMap<string, NextCollection>;
  /** Whether `convert` runs at the switch, and may correct unfit entries. */
  readonly hasConvert: boolean;
}

/** How far a preparation has come. */
export interface PreparationProgress {
  /** The entries of all prepared collections, and how many of them steps have visited. */
  readonly total: number;
  readonly visited: number;
  /** The indexes and sums that are being built, as `collection.name`. */
  readonly building: readonly string[];
  /** The number of entries that do not fit the next version, and a sentence for each of the first few. */
  readonly unfit: number;
  readonly flaws: readonly string[];
}

/** `step`, `adopt` and `abandon` change the state, so every replica must call them at the same position. */
export interface Preparation {
  /** Does a bounded part of the work. Returns whether the switch can follow, before any further command. */
  step(next: NextVersion): boolean;
  /** In a settled preparation, steps can do nothing until a command writes. */
  phase(): "none" | "working" | "settled";
  /** Null unless a preparation has begun. */
  progress(): PreparationProgress | null;
  /** Puts the prepared indexes and sums into use for an edit. An upgrade does that in its conversion. */
  adopt(): void;
  /** Drops what has been built, if anything. */
  abandon(): void;
}
