import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { errorText } from "@destiny/core/kernel/thrown";
import { conversionFailed } from "@destiny/core/service/collections/errors";
import type { IndexKey } from "@destiny/core/service/interface/collection-types";
import type { CollectionView } from "@destiny/core/service/interface/state-view";
import { jsonSchemaOf } from "@destiny/core/service/values/standard-schema";
import { runGuarded } from "@destiny/runtime/determinism/guard/guarded-invocation";
import type { ReplayedEpoch, WrittenEntry } from "../history/replay-observer.ts";
import { CollectionTable } from "./collection-table.ts";

/** An entry as a query would read it. `value` is undefined if it is deleted, or if its conversion fails. */
export interface ReadEntry {
  readonly table: CollectionTable;
  readonly key: IndexKey;
  readonly value?: unknown;
  readonly error?: string;
}

/** The collections of one epoch, with their tables. */
export class MirroredState {
  readonly epoch: ReplayedEpoch;
  readonly tables: ReadonlyMap<string, CollectionTable>;

  readonly #mayGetCollections: boolean;

  /** @throws ConfigurationError if the service has no collections, unless a later version may have moved its state into some */
  constructor(epoch: ReplayedEpoch, hasLaterVersion = false) {
    this.epoch = epoch;
    this.#mayGetCollections = hasLaterVersion;
    const views = this.#views();
    const tableOf = (name: string, { keyType, schema }: CollectionView) =>
      new CollectionTable(name, [...views.keys()], {
        keyType,
        schema: schema && jsonSchemaOf(schema, "output"),
      });
    this.tables = new Map(Array.from(views, ([name, view]) => [name, tableOf(name, view)]));
  }

  /** Reads these entries, or else all. No command may run until the iteration has ended. */
  *read(entries?: Iterable<WrittenEntry>): Generator<ReadEntry> {
    const views = this.#views();
    for (const { collection, key } of entries ?? allEntries(views)) {
      const table = present(this.tables.get(collection), "a declared collection");
      yield { table, key, ...readValue(views.get(collection) as CollectionView, key) };
    }
  }

  /** The keys of a table's entries. No command may run until the iteration has ended. */
  keysOf({ collection }: CollectionTable): Iterable<IndexKey> {
    return present(this.#views().get(collection), "a declared collection").collection.keys();
  }

  #views(): ReadonlyMap<string, CollectionView> {
    const view = this.epoch.view();
    if (view?.form === "collections") return view.collections;
    if (this.#mayGetCollections) return new Map();
    throw new ConfigurationError(
      "a mirror has a table for each collection, and this cluster's service declares no collections: move its state into collections with an upgrade",
    );
  }
}

function* allEntries(views: ReadonlyMap<string, CollectionView>): Generator<WrittenEntry> {
  for (const [collection, view] of views) for (const key of view.collection.keys()) yield { collection, key };
}

/** An entry that background steps have not reached is converted here, as for a query. */
function readValue({ collection }: CollectionView, key: IndexKey): Pick<ReadEntry, "value" | "error"> {
  try {
    return { value: runGuarded(undefined, () => collection.get(key)) };
  } catch (error) {
    if (conversionFailed.is(error)) return { error: errorText(error) };
    throw error;
  }
}
