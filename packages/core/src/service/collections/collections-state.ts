import { present } from "../../kernel/invariant.ts";
import type { BackgroundWork, IndexChange, IndexCheck } from "../interface/background-work.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { Preparation } from "../interface/preparation.ts";
import type { PagedState } from "../interface/service.ts";
import type { StateObserver } from "../interface/state-observer.ts";
import type { CollectionView, StateView } from "../interface/state-view.ts";
import { CollectionMap } from "../storage/collection-map.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import type { HeldState, StateFunctions } from "../storage/held-state.ts";
import { OpenValues } from "../storage/open-values.ts";
import { BackgroundStep } from "./background-step.ts";
import { Catalog, type LayoutUpgrade } from "./catalog.ts";
import { CollectionChanges } from "./collection-changes.ts";
import { collectionHandle } from "./handles.ts";
import { finishUnfit, preparationProgress } from "./preparing/next-layout.ts";
import { PreparationStep } from "./preparing/preparation-step.ts";
import { checkProgram, checkReversion, checkSample, progressOf, reportUnfitEntry } from "./progress.ts";
import { beginCheck, findStaleIndexes } from "./stale-indexes.ts";
import { StoredCollection } from "./stored-collection.ts";
import { type Storage, Table } from "./table.ts";

export interface CollectionsOptions<State> {
  /** Fills the collections. */
  readonly initial?: ((collections: State) => void) | undefined;
  /** Whether `initial` makes a state that will be replaced. Its values are then not frozen, as it may run again. */
  readonly isProvisional?: boolean;
  /**
   * In a conversion between versions: the map that stores the collections in place of the state's own map.
   */
  readonly entries?: EntryMap;
  /** In a conversion between versions: the upgrade to the version whose rules this state has. */
  readonly upgrade?: LayoutUpgrade;
}

/**
 * A state that consists of collections. The cost of a command or a checkpoint depends on the entries that
 * were touched, not on the size of the state.
 */
export class CollectionsState<State> implements HeldState<State> {
  readonly pages: PagedState;
  readonly #map = new CollectionMap();
  readonly #storage: Storage;
  readonly #tables: ReadonlyMap<string, Table>;
  /** The collections as a service's functions get them. */
  readonly #handles: State;
  readonly #calls = { running: 0, count: 0 };
  /** The generation of the map from which the catalog was read; null if the catalog must be read again. */
  #catalogGeneration: number | null = null;

  constructor(
    layouts: LayoutRules,
    { initial, isProvisional = false, entries, upgrade }: CollectionsOptions<State> = {},
  ) {
    const changes = new CollectionChanges(entries ?? this.#map);
    this.pages = Object.assign(this.#map, {
      entryWatchers: changes.watchers,
      background: this.#backgroundWork(),
      view: () => this.#view(),
      observe: (observer: StateObserver | undefined) => {
        changes.observer = observer;
      },
    });
    this.#storage = { changes, catalog: new Catalog(changes, layouts, upgrade), invocation: undefined };
    this.#tables = new Map([...layouts].map(([name, each]) => [name, new Table(name, each, this.#storage)]));
    const handles = [...this.#tables].map(([name, table]) => [
      name,
      collectionHandle(name, new StoredCollection(table, changes), this.#calls),
    ]);
    this.#handles = Object.freeze(Object.fromEntries(handles)) as State;
    if (initial !== undefined) this.#change(initial, new OpenValues(!isProvisional));
  }

  useFunctions({ rules }: StateFunctions): void {
    for (const [name, table] of this.#tables) table.rules = present(rules?.get(name), "an equal definition");
  }

  change<Result>(run: (collections: State) => Result, invocation?: Invocation): Result {
    return this.#change(run, new OpenValues(true), invocation);
  }

  #change<Result>(run: (collections: State) => Result, open: OpenValues, invocation?: Invocation): Result {
    this.#begin(invocation);
    const outer = this.#beginCall();
    try {
      return this.#storage.changes.change(run.bind(undefined, this.#handles), open);
    } catch (error) {
      // The command may have changed the catalog in place.
      if (!this.#storage.catalog.isEmpty) this.#catalogGeneration = null;
      throw error;
    } finally {
      this.#calls.running = outer;
    }
  }

  pendingWrites(): (string | Uint8Array)[] {
    const { changes } = this.#storage;
    changes.open?.save();
    return [...changes.checkWritable().writes].flatMap(([name, value]) => (value ? [name, value] : []));
  }

  read<Result>(run: (collections: State) => Result, invocation?: Invocation): Result {
    this.#begin(invocation);
    const outer = this.#beginCall();
    try {
      return run(this.#handles);
    } finally {
      this.#calls.running = outer;
    }
  }

  /** Returns the number of the call that ran before. */
  #beginCall(): number {
    const calls = this.#calls;
    const outer = calls.running;
    calls.count += 1;
    calls.running = calls.count;
    return outer;
  }

  /**
   * Runs `convert` as a command whose values are not frozen, and begins the background work of the upgrade. Throws
   * if that work would fail for a whole sample.
   */
  upgrade(convert: (collections: State) => void): void {
    const { catalog } = this.#storage;
    this.#change((collections) => {
      catalog.saveFitted();
      for (const layout of catalog.layouts)
        if (!catalog.foundPrepared.has(layout))
          beginCheck(catalog, present(this.#tables.get(layout.name), "a table"), layout);
      convert(collections);
      this.#storage.changes.open?.save();
      this.#checkUpgraded();
    }, new OpenValues(false));
  }

  #checkUpgraded(): void {
    const { catalog } = this.#storage;
    for (const layout of catalog.layouts) {
      const table = present(this.#tables.get(layout.name), "a table");
      const prepared = catalog.foundPrepared.get(layout);
      if (prepared === undefined && catalog.hasNewGeneration(layout)) checkSample(table, layout);
      // A skipped version leaves the preparation to the last one.
      if (prepared !== undefined && layout.next === undefined) finishUnfit(table, layout, prepared);
    }
  }

  /** Throws if the upgrade to `version` has gone back to an earlier version, and has left entries unreadable. */
  checkReversion(version: string): void {
    for (const table of this.#tables.values()) checkReversion(table, version);
  }

  #begin(invocation?: Invocation): void {
    this.#storage.invocation = invocation;
    const { generation } = this.#map;
    if (generation !== this.#catalogGeneration) {
      this.#loadCatalog();
      this.#catalogGeneration = generation;
    }
    const work = invocation?.work;
    this.#storage.changes.work =
      work === undefined || work.skipsCollections ? { units: 0, usage: work?.usage } : work;
  }

  /** Replicas load the catalog at different moments, so the load is neither work nor a read of the operation. */
  #loadCatalog(): void {
    const { changes, catalog } = this.#storage;
    const { observer } = changes;
    changes.work = { units: 0 };
    changes.observer = undefined;
    try {
      catalog.load();
    } finally {
      changes.observer = observer;
    }
  }

  #view(): StateView {
    this.#begin();
    const views = [...this.#tables].map(([name, table]) => {
      const collection = new StoredCollection(
        table,
        this.#storage.changes,
      ) as unknown as CollectionView["collection"];
      const { indexes, schema, keyType } = table.rules;
      return [name, { collection, indexes, schema, keyType, hasTypedKeys: keyType !== undefined }] as const;
    });
    return { form: "collections", collections: new Map(views) };
  }

  #backgroundWork(): BackgroundWork {
    return {
      isPending: () => this.read(() => this.#storage.catalog.hasWork),
      step: (onError) => this.change(() => new BackgroundStep(this.#storage, onError).run(this.#tables)),
      progress: () => this.read(() => progressOf(this.#storage.catalog, this.#tables)),
      checkProgram: () => this.read(() => checkProgram(this.#tables.values())),
      checkIndexes: (check) => this.#checkIndexes(check),
      preparation: this.#preparation(),
    };
  }

  #preparation(): Preparation {
    const end = (how: "adopt" | "abandon"): void =>
      this.change(() => {
        const { catalog } = this.#storage;
        for (const each of catalog.prepared) {
          catalog[how](...each);
          catalog.save();
        }
      });
    return {
      step: (next) => this.change(() => new PreparationStep(this.#storage.catalog).run(this.#tables, next)),
      phase: () =>
        this.read(() => {
          const { prepared } = this.#storage.catalog;
          if (prepared.length === 0) return "none";
          return prepared.every(([, { isSettled }]) => isSettled) ? "settled" : "working";
        }),
      progress: () => this.read(() => preparationProgress(this.#storage.catalog, this.#tables)),
      adopt: () => end("adopt"),
      abandon: () => end("abandon"),
    };
  }

  #checkIndexes({ countOf, rebuilds, onUnfit }: IndexCheck): IndexChange[] {
    this.#loadCatalogWith([]);
    if (onUnfit) for (const table of this.#tables.values()) reportUnfitEntry(table, onUnfit);
    const stale = [...this.#tables].flatMap(([collection, table]) =>
      findStaleIndexes(table, countOf).map((index) => ({ collection, ...index })),
    );
    if (rebuilds) this.#loadCatalogWith(stale.map(({ id }) => id));
    return [
      ...this.#storage.catalog.fitted,
      ...stale.map(({ collection, name }) => ({ collection, index: name, kind: "changed" as const })),
    ];
  }

  #loadCatalogWith(staleIds: readonly number[]): void {
    this.#storage.catalog.staleIds = new Set(staleIds);
    this.#catalogGeneration = null;
    this.#begin();
  }
}
