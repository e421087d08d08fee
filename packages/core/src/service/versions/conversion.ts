import type { OrderedRange } from "../../state-tree/entries.ts";
import type { Total } from "../../state-tree/totals.ts";
import { CollectionsState } from "../collections/collections-state.ts";
import { indexBuilding } from "../collections/errors.ts";
import { withoutIndexes } from "../collections/layout-rules.ts";
import type { Collection } from "../interface/collection-types.ts";
import { BufferedWrites } from "../storage/buffered-writes.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import type { Snapshots } from "../storage/held-state.ts";
import { decodeJson, PlainDataError } from "../values/canonical-json.ts";
import { withOriginal } from "../values/original-error.ts";
import { encodeData } from "../values/plain-data.ts";
import { synchronous } from "../values/synchronous.ts";

/**
 * Limits on one conversion of a service's data. They are needed because clients wait while a conversion runs.
 */
const CONVERSION_LIMITS = {
  /** The maximum number of entries of collections that are read or written, including the rows of indexes. */
  entriesMax: 10_000,
  /**
   * The maximum number of bytes read, and of bytes written: 16 MiB each. A state without collections is read
   * and written as a whole.
   */
  bytesMax: 16_777_216,
  /** A move into collections may also touch one entry for each byte of the old state, and write this many bytes for each. */
  movedGrowth: 16,
  /** The most entries of a move, which holds them in memory. */
  movedEntriesMax: 8_000_000,
};

const UNBUILT_ADVICE =
  "that work begins only after convert, so use size, keys or convertEach, or leave this convert to the next version";
const LARGE_DATA_ADVICE =
  "keep large data in collections, and convert it with convertEach, which has no such limit";
const MOVE_ADVICE = "copy only the old data, and leave indexes and new members to the next version";
const USUAL_LIMITS = {
  entriesMax: CONVERSION_LIMITS.entriesMax,
  bytesMax: CONVERSION_LIMITS.bytesMax,
  advice: LARGE_DATA_ADVICE as string,
};

/** The function `convert` of a service's definition. Only a conversion of collections gets `before`. */
export type Convert = (state: never, before: never) => unknown;

/** How one version stores its state. */
export type StoredForm =
  | {
      readonly kind: "collections";
      readonly names: readonly string[];
      readonly rules: LayoutRules;
    }
  | { readonly kind: "snapshot"; readonly snapshots: Snapshots<object> };

/** Serializes and deserializes a state of plain data, as canonical JSON. */
export const PLAIN_SNAPSHOTS: Snapshots<object> = Object.freeze<Snapshots<object>>({
  snapshot: encodeState,
  restore: (bytes) => decodeJson(bytes) as object,
});

function encodeState(state: unknown): Uint8Array {
  if (typeof state === "object" && state !== null) return encodeData(state, ["state"]);
  throw new PlainDataError("convert must return the new state, which is an object or a list, or nothing");
}

/** Converts a serialized state to the next version. Throws if `convert` throws or a limit is exceeded. */
export function convertSnapshot(
  bytes: Uint8Array,
  [from, to]: readonly [Snapshots<object>, Snapshots<object>],
  convert: Convert | undefined,
): Uint8Array {
  if (convert === undefined) return bytes;
  checkSize(bytes.length, "read");
  const state = from.restore(new Uint8Array(bytes));
  const returned = synchronous(convert(state as never, undefined as never), "convert");
  const next = returned === undefined ? state : (returned as object);
  const converted = to.snapshot(next);
  checkSize(converted.length, "write");
  return converted;
}

/** The declarations of a version's collections. */
export function rulesIn(form: StoredForm): LayoutRules {
  return form.kind === "collections" ? form.rules : new Map();
}

/** The change of collections from one version to the next. */
export interface CollectionsUpgrade {
  readonly version: string;
  /** Of the epoch that ends with the conversion. */
  readonly featureLevel: number;
  readonly from: LayoutRules;
  readonly to: LayoutRules;
  readonly convert: Convert | undefined;
  /** Whether this is the last step of a trial, which may refuse more than the real conversion does. */
  readonly endsTrial: boolean;
  /** Present after a preparation: the version for which the indexes and sums are built. */
  readonly preparedFor?: string | undefined;
}

/**
 * Runs `convert` on the collections in `entries` atomically, and begins the conversions of single entries and
 * the builds of indexes. Throws if `convert` throws, if a collection that the new version lacks still has
 * data, or if no entry of a sample can be converted.
 */
export function convertCollections(entries: EntryMap, upgrade: CollectionsUpgrade): void {
  type Named = Readonly<Record<string, Collection<unknown>>>;
  const { from, to, convert, featureLevel } = upgrade;
  // The rules of `to` replace those of `from`. `convert` can see the order of the names, so that order must stay.
  const both = new Map([...[...from].map(([name, each]) => [name, withoutIndexes(each)] as const), ...to]);
  const before = new CollectionsState<Named>(from, { entries, featureLevel });
  const after = new CollectionsState<Named>(both, { entries, upgrade, featureLevel });
  after.upgrade((state) => {
    try {
      before.read((unconverted) => synchronous(convert?.(state as never, unconverted as never), "convert"));
    } catch (error) {
      if (!indexBuilding.is(error)) throw error;
      throw withOriginal(new Error(error.message.replace("try again later", UNBUILT_ADVICE)), error);
    }
    const lost = [...from.keys()].find((name) => !to.has(name) && state[name]?.size !== 0);
    if (lost === undefined) return;
    throw new Error(
      `the new version lacks the collection ${lost}, which is not empty: declare the collection, or delete its keys in convert`,
    );
  });
  if (upgrade.endsTrial) after.checkReversion(upgrade.version);
}

/**
 * The entries of collections as a conversion sees them. Writes stay here until `commit`, and every access
 * counts against the limits.
 */
export class PendingEntries implements EntryMap {
  readonly #saved: EntryMap;
  readonly #limits: typeof USUAL_LIMITS;
  readonly #buffer = new BufferedWrites({
    get: (name) => this.#read(name),
    names: (range) => this.#readRange(range.from + range.to, () => this.#saved.names(range)),
    total: (from, to, withSums) => this.#readRange(from + to, () => this.#saved.total(from, to, withSums)),
  });
  readonly #touchedEntries = new Set<string>();
  #bytesRead = 0;
  #bytesWritten = 0;
  /**
   * The first error of an access. The user's code may have caught the error, so every later access throws it
   * again.
   */
  #failure: { readonly error: unknown } | null = null;

  /** `movedBytes` is the size of a state that moves into collections. */
  constructor(saved: EntryMap, movedBytes?: number) {
    const { entriesMax, bytesMax, movedGrowth, movedEntriesMax } = CONVERSION_LIMITS;
    this.#saved = saved;
    this.#limits =
      movedBytes === undefined
        ? USUAL_LIMITS
        : {
            entriesMax: Math.min(movedEntriesMax, entriesMax + movedBytes),
            bytesMax: bytesMax + movedGrowth * movedBytes,
            advice: MOVE_ADVICE,
          };
  }

  get(name: string): Uint8Array | undefined {
    return this.#buffer.get(name);
  }

  names(range: OrderedRange<string>): string[] {
    return this.#buffer.names(range);
  }

  total(from: string, to: string, withSums: boolean): Total {
    return this.#buffer.total(from, to, withSums);
  }

  /** Each read of a range counts as one entry. */
  #readRange<Result>(bounds: string, read: () => Result): Result {
    return this.#runRecordingFailure(() => {
      this.#touch(bounds);
      return read();
    });
  }

  #read(name: string): Uint8Array | undefined {
    return this.#runRecordingFailure(() => {
      const value = this.#saved.get(name);
      if (this.#touch(name)) this.#bytesRead += value?.length ?? 0;
      checkSize(this.#bytesRead, "read", this.#limits);
      return value;
    });
  }

  put(name: string, value: Uint8Array): void {
    this.#write(name, new Uint8Array(value));
  }

  delete(name: string): void {
    this.#write(name, null);
  }

  /** Throws the first error of an access, if there was one. */
  check(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** The entries that the conversion has written. Null marks a deletion. */
  get writes(): ReadonlyMap<string, Uint8Array | null> {
    return this.#buffer.writes;
  }

  commit(target: EntryMap = this.#saved): void {
    for (const [name, value] of this.#buffer.writes) {
      if (value === null) target.delete(name);
      else target.put(name, value);
    }
  }

  #write(name: string, value: Uint8Array | null): void {
    this.#runRecordingFailure(() => {
      this.#touch(name);
      this.#bytesWritten += value?.length ?? 0;
      checkSize(this.#bytesWritten, "write", this.#limits);
      this.#buffer.set(name, value);
    });
  }

  /** Returns whether the entry is touched for the first time. */
  #touch(name: string): boolean {
    if (this.#touchedEntries.has(name)) return false;
    const { entriesMax, advice } = this.#limits;
    if (this.#touchedEntries.add(name).size <= entriesMax) return true;
    throw new Error(`a conversion may touch ${entriesMax} entries of collections: ${advice}`);
  }

  #runRecordingFailure<Result>(run: () => Result): Result {
    this.check();
    try {
      return run();
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }
}

function checkSize(bytes: number, verb: "read" | "write", { bytesMax, advice } = USUAL_LIMITS): void {
  if (bytes > bytesMax) throw new Error(`a conversion may ${verb} ${bytesMax} bytes: ${advice}`);
}
