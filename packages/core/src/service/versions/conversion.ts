import { decodeJson, PlainDataError } from "../canonical-json.ts";
import { type Collection, CollectionsState } from "../collection.ts";
import type { EntryMap } from "../collection-changes.ts";
import type { Snapshots, StateRules } from "../held-state.ts";
import { encodeData } from "../plain-data.ts";

/**
 * Limits on one conversion of a service's data. They are needed because clients wait while a conversion runs.
 */
const CONVERSION_LIMITS = {
  /**
   * The maximum number of entries of collections that are read or written, including the nodes of the index
   * of keys.
   */
  entriesMax: 10_000,
  /**
   * The maximum number of bytes read, and of bytes written: 16 MiB each. A state without collections is read
   * and written as a whole.
   */
  bytesMax: 16_777_216,
};

const LARGE_DATA_ADVICE = "convert large data by ordinary commands of the new version";

/** The function `convert` of a service's definition. Only a conversion of collections gets `before`. */
export type Convert = (state: never, before: never) => unknown;

/** How one version stores its state. */
export type StoredForm =
  | { readonly kind: "collections"; readonly names: readonly string[] }
  | { readonly kind: "snapshot"; readonly snapshots: Snapshots<object> };

/** Serializes and deserializes a state of plain data, as canonical JSON. */
export const PLAIN_SNAPSHOTS: Snapshots<object> = {
  snapshot: (state) => encodeState(state, true),
  restore: (bytes) => decodeJson(bytes) as object,
};

function encodeState(state: unknown, dropsUndefined: boolean): Uint8Array {
  if (typeof state === "object" && state !== null) return encodeData(state, ["state"], dropsUndefined);
  throw new PlainDataError("convert must return the new state, which is an object or a list, or nothing");
}

/** Converts a serialized state to the next version. Throws if `convert` throws or a limit is exceeded. */
export function convertSnapshot(
  bytes: Uint8Array,
  [from, to]: readonly [Snapshots<object>, Snapshots<object>],
  convert: Convert | undefined,
  { dropsUndefined }: StateRules,
): Uint8Array {
  if (convert === undefined) return bytes;
  checkSize(bytes.length, "read");
  const state = from.restore(new Uint8Array(bytes));
  const returned = refusePromise(convert(state as never, undefined as never));
  const next = returned === undefined ? state : (returned as object);
  const converted = to === PLAIN_SNAPSHOTS ? encodeState(next, dropsUndefined) : to.snapshot(next);
  checkSize(converted.length, "write");
  return converted;
}

/**
 * Converts the collections in `entries` atomically. Throws if `convert` throws, or if a collection that the
 * new version lacks still has data.
 */
export function convertCollections(
  entries: EntryMap,
  [from, to]: readonly [readonly string[], readonly string[]],
  convert: Convert | undefined,
  rules: StateRules,
): void {
  type Named = Readonly<Record<string, Collection<unknown>>>;
  const before = new CollectionsState<Named>(from, rules, undefined, entries).read((named) => named);
  new CollectionsState<Named>([...new Set([...from, ...to])], rules, undefined, entries).change((state) => {
    refusePromise(convert?.(state as never, before as never));
    const lost = from.find((name) => !to.includes(name) && state[name]?.size !== 0);
    if (lost === undefined) return;
    throw new Error(
      `the new version lacks the collection ${lost}, which is not empty: declare the collection, or delete its keys in convert`,
    );
  });
}

/** The entries of collections as a conversion sees them. Writes stay here until `commit`, and every access counts against the limits. */
export class PendingEntries implements EntryMap {
  readonly #saved: EntryMap;
  readonly #writes = new Map<string, Uint8Array | null>();
  readonly #touchedEntries = new Set<string>();
  #bytesRead = 0;
  #bytesWritten = 0;
  /** The first error of an access. The user's code may have caught the error, so every later access throws it again. */
  #failure: { readonly error: unknown } | null = null;

  constructor(saved: EntryMap) {
    this.#saved = saved;
  }

  get(name: string): Uint8Array | undefined {
    const written = this.#writes.get(name);
    if (written !== undefined) return written ?? undefined;
    return this.#runRecordingFailure(() => {
      const value = this.#saved.get(name);
      if (this.#touch(name)) this.#bytesRead += value?.length ?? 0;
      checkSize(this.#bytesRead, "read");
      return value;
    });
  }

  put(name: string, value: Uint8Array): void {
    this.#write(name, value);
  }

  delete(name: string): void {
    this.#write(name, null);
  }

  /** Throws the first error of an access, if there was one. */
  check(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  commit(): void {
    for (const [name, value] of this.#writes) {
      if (value === null) this.#saved.delete(name);
      else this.#saved.put(name, value);
    }
  }

  #write(name: string, value: Uint8Array | null): void {
    this.#runRecordingFailure(() => {
      this.#touch(name);
      this.#bytesWritten += value?.length ?? 0;
      checkSize(this.#bytesWritten, "write");
      this.#writes.set(name, value);
    });
  }

  /** Returns whether the entry is touched for the first time. */
  #touch(name: string): boolean {
    if (this.#touchedEntries.has(name)) return false;
    const { entriesMax } = CONVERSION_LIMITS;
    if (this.#touchedEntries.add(name).size <= entriesMax) return true;
    throw new Error(`a conversion may touch ${entriesMax} entries of collections: ${LARGE_DATA_ADVICE}`);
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

function checkSize(bytes: number, verb: "read" | "write"): void {
  const { bytesMax } = CONVERSION_LIMITS;
  if (bytes > bytesMax) throw new Error(`a conversion may ${verb} ${bytesMax} bytes: ${LARGE_DATA_ADVICE}`);
}

function refusePromise(result: unknown): unknown {
  if (Object.prototype.toString.call(result) !== "[object Promise]") return result;
  // The conversion fails in any case, so a rejection must not also end the process.
  (result as PromiseLike<unknown>).then(undefined, () => undefined);
  throw new PlainDataError("convert must not be async or return a promise");
}
