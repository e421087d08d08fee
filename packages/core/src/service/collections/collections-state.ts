import { present } from "../../kernel/invariant.ts";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "../../kernel/rules.ts";
import type { BackgroundWork, IndexChange, IndexCheck } from "../interface/background-work.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { JobWork } from "../interface/job-work.ts";
import type { Preparation } from "../interface/preparation.ts";
import type { PagedState } from "../interface/service.ts";
import type { EntryWatcher, StateObserver } from "../interface/state-observer.ts";
import type { CollectionView, StateView } from "../interface/state-view.ts";
import { CollectionMap } from "../storage/collection-map.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import type { HeldState, StateFunctions } from "../storage/held-state.ts";
import { BackgroundStep } from "./background-step.ts";
import { Catalog, type LayoutUpgrade } from "./catalog.ts";
import { rowEngine } from "./engine.ts";
import { collectionHandle } from "./handles.ts";
import type { JobTable } from "./jobs/job-table.ts";
import { jobWorkOf } from "./jobs/job-work.ts";
import { textEngine } from "./level-9/text-engine.ts";
import { finishUnfit, preparationProgress } from "./preparing/next-layout.ts";
import { PreparationStep } from "./preparing/preparation-step.ts";
import { checkProgram, checkReversion, checkSample, progressOf, reportUnfitEntry } from "./progress.ts";
import { rangeNamesOf } from "./ranges.ts";
import { beginCheck, findStaleIndexes } from "./stale-indexes.ts";
import { StoredCollection } from "./stored-collection.ts";
import type { Storage, Table } from "./table.ts";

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
  /** By default the newest. */
  readonly featureLevel?: number | undefined;
}

/**
 * A state that consists of collections. The cost of a command or a checkpoint depends on the entries that
 * were touched, not on the size of the state.
 */
export class CollectionsState<State> implements HeldState<State> {
  readonly pages: PagedState;
  jobs: JobTable | undefined;
  readonly #map = new CollectionMap();
  readonly #entries: EntryMap;
  readonly #layouts: LayoutRules;
  readonly #upgrade: LayoutUpgrade | undefined;
  readonly #watchers = new Set<EntryWatcher>();
  /** These three are made anew when the feature level changes. */
  #storage!: Storage;
  readonly #tables = new Map<string, Table>();
  readonly #collections = new Map<string, { stored: StoredCollection }>();
  /** The collections as a service's functions get them. */
  readonly #handles: State;
  readonly #calls = { running: 0, count: 0 };
  /** The generation of the map from which the catalog was read; null if the catalog must be read again. */
  #catalogGeneration: number | null = null;
  /** The generation of the map at the last call. */
  #generation = 0;

  constructor(layouts: LayoutRules, options: CollectionsOptions<State> = {}) {
    const { initial, isProvisional = false, featureLevel = NEWEST_FEATURE_LEVEL } = options;
    this.#entries = options.entries ?? this.#map;
    this.#layouts = layouts;
    this.#upgrade = options.upgrade;
    this.pages = Object.assign(this.#map, {
      entryWatchers: this.#watchers,
      background: this.#backgroundWork(),
      view: () => this.#view(),
      observe: (observer: StateObserver | undefined) => {
        this.#storage.changes.observer = observer;
      },
    });
    this.#openTables(featureLevel, undefined);
    const handles = [...this.#collections].map(([name, each]) => [
      name,
      collectionHandle(name, each, this.#calls),
    ]);
    this.#handles = Object.freeze(Object.fromEntries(handles)) as State;
    if (initial !== undefined) this.#change(initial, !isProvisional);
  }

  useLevel(featureLevel: number): void {
    if (featureLevel !== this.#map.featureLevel)
      this.#openTables(featureLevel, this.#storage.changes.observer);
  }

  #openTables(featureLevel: number, observer: StateObserver | undefined): void {
    const level = rulesOf({ featureLevel });
    const engine = (level.binaryRows ? rowEngine : textEngine)(this.#entries, this.#watchers);
    const { changes, jobs } = engine;
    changes.observer = observer;
    this.#map.featureLevel = featureLevel;
    this.#storage = {
      changes,
      catalog: new Catalog(changes, this.#layouts, this.#upgrade),
      rangeNames: rangeNamesOf(level),
      invocation: undefined,
    };
    this.jobs = jobs;
    if (jobs !== undefined) this.#storage.catalog.isWalked = (id) => jobs.isWalking(id);
    this.#catalogGeneration = null;
    for (const [name, rules] of this.#layouts) {
      const { table, access } = engine.open(name, this.#tables.get(name)?.rules ?? rules, this.#storage);
      const stored = new StoredCollection(table, changes, access);
      this.#tables.set(name, table);
      this.#collections.set(name, Object.assign(this.#collections.get(name) ?? {}, { stored }));
    }
  }

  useFunctions({ rules }: StateFunctions): void {
    for (const [name, table] of this.#tables) table.rules = present(rules?.get(name), "an equal definition");
  }

  change<Result>(run: (collections: State) => Result, invocation?: Invocation): Result {
    return this.#change(run, true, invocation);
  }

  #change<Result>(run: (collections: State) => Result, isStrict: boolean, invocation?: Invocation): Result {
    this.#begin(invocation);
    const outer = this.#beginCall();
    try {
      return this.#storage.changes.change(run.bind(undefined, this.#handles), isStrict);
    } catch (error) {
      // The command may have changed the catalog or a job in place.
      if (!this.#storage.catalog.isEmpty) this.#catalogGeneration = null;
      throw error;
    } finally {
      this.#calls.running = outer;
    }
  }

  pendingWrites(): (string | Uint8Array)[] {
    const { changes } = this.#storage;
    changes.saveValues();
    return changes.pendingWrites();
  }

  read<Result>(run: (collections: State) => Result, invocation?: Invocation): Result {
    this.#begin(invocation);
    const outer = this.#beginCall();
    try {
      return this.#storage.changes.read(run.bind(undefined, this.#handles));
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
      this.#storage.changes.saveValues();
      this.#checkUpgraded();
    }, false);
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
    if (generation !== this.#generation) {
      // What commands have found missing in a state that has been replaced is forgotten, as after a restart.
      this.#takeWantedLayouts();
      this.#generation = generation;
    }
    if (generation !== this.#catalogGeneration) {
      this.#loadCatalog();
      this.#catalogGeneration = generation;
    }
    const work = invocation?.work;
    this.#storage.changes.work =
      work === undefined || work.skipsCollections ? { units: 0, usage: work?.usage } : work;
  }

  #takeWantedLayouts(): (() => void)[] {
    return [...this.#tables.values()].flatMap((table) => table.takeWantedLayout() ?? []);
  }

  #addWantedLayouts(): void {
    const additions = this.#map.generation === this.#generation ? this.#takeWantedLayouts() : [];
    for (const add of additions) this.change(add);
  }

  /** Replicas load the catalog at different moments, so the load is neither work nor a read of the operation. */
  #loadCatalog(): void {
    const { changes, catalog } = this.#storage;
    const { observer } = changes;
    changes.work = { units: 0 };
    changes.observer = undefined;
    try {
      catalog.load();
      this.jobs?.records.load();
    } finally {
      changes.observer = observer;
    }
  }

  #view(): StateView {
    this.#begin();
    const views = [...this.#tables].map(([name, table]) => {
      const collection = this.#collections.get(name)?.stored as unknown as CollectionView["collection"];
      const { indexes, schema, keyType } = table.rules;
      return [name, { collection, indexes, schema, keyType, hasTypedKeys: keyType !== undefined }] as const;
    });
    return { form: "collections", collections: new Map(views) };
  }

  #backgroundWork(): BackgroundWork {
    return {
      isPending: () => this.read(() => this.#storage.catalog.hasWork(this.#map.awaitsMove)),
      step: (onError) => this.change(() => new BackgroundStep(this.#storage, onError).run(this.#tables)),
      progress: () => this.read(() => progressOf(this.#storage.catalog, this.#tables)),
      checkProgram: () => this.read(() => checkProgram(this.#tables.values())),
      checkIndexes: (check) => this.#checkIndexes(check),
      beforeCheckpoint: () => this.#addWantedLayouts(),
      preparation: this.#preparation(),
      jobs: this.#jobWork(),
    };
  }

  #jobWork(): JobWork {
    return jobWorkOf({
      current: () => this.read(() => this.jobs),
      change: (run) =>
        this.change(() => {
          run(present(this.jobs, "a feature level with jobs"));
          return this.#storage.changes.work.units;
        }),
    });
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
