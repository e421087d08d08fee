import { invariant, present } from "../../kernel/invariant.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import type { Entries } from "../../state-tree/entries.ts";
import { DamagedStateError } from "../../state-tree/hot-nodes.ts";
import { refuseEarlierRules } from "../interface/rules-name.ts";
import type { PagedState, Service } from "../interface/service.ts";
import { withState } from "../interface/with-state.ts";
import { BufferedWrites, bufferedMap } from "../storage/buffered-writes.ts";
import { CollectionMap } from "../storage/collection-map.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import { joinPages, SnapshotPages } from "../storage/snapshot-pages.ts";
import { convertCollections, convertSnapshot, PendingEntries, rulesIn } from "./conversion.ts";
import { entryInspector } from "./entry-inspector.ts";
import { nextCollections } from "./next-version.ts";
import { moveIntoCollections } from "./plain-to-collections.ts";
import { flawOfCommand } from "./scheduled-commands.ts";
import type { ServiceVersion, Succession } from "./versions.ts";

/** Wraps each read of a stored entry during a conversion, and returns the result of `read`. */
export type StoreRead = <Value>(read: () => Value, name: string) => Value;

/**
 * Runs the part of a conversion that has a user's code, and may end an endless loop by throwing. An attempt
 * that has read stored entries may be abandoned and repeated. `bytes` is the size of a state that the attempt reads whole.
 */
export type Supervisor = <Result>(attempt: (read: StoreRead) => Result, bytes?: number) => Result;

const UNSUPERVISED: Supervisor = (attempt) => attempt((read) => read());

/** The code that calls a conversion, which must be of the conversion's own realm. */
export interface Converters {
  readonly convertCollections: typeof convertCollections;
  readonly convertSnapshot: typeof convertSnapshot;
  readonly moveIntoCollections: typeof moveIntoCollections;
  readonly entryInspector: typeof entryInspector;
  readonly nextCollections: typeof nextCollections;
  readonly flawOfCommand: typeof flawOfCommand;
  /** To be called if other code may have run in the realm since the conversions were evaluated. */
  readonly enter?: () => void;
  /** Runs the callbacks that the functions have left. */
  readonly leave?: () => void;
}

/** What the check of the data needs from the last trial. */
export interface Trial {
  readonly converters: Converters;
  /** The present entries of collections, without and with the writes of the trial. */
  readonly entries?: { readonly stored: CollectionMap; readonly converted: EntryMap };
}

/** For versions that run outside a realm. */
export const OWN_CONVERTERS: Converters = {
  convertCollections,
  convertSnapshot,
  moveIntoCollections,
  entryInspector,
  flawOfCommand,
  nextCollections,
};

/** A version in the line of an upgrade. */
type Step = Succession & {
  readonly version: string;
  readonly featureLevel: number;
  readonly endsTrial: boolean;
  readonly preparedFor: string | undefined;
  readonly converters: Converters;
};

/**
 * One version of a service, whose data can be converted for later versions. The converted data is
 * checkpointed before the next epoch begins, so this version must hold data that only a later version can
 * read. The replica calls no function of the service meanwhile.
 */
export class Convertible {
  readonly service: Service;
  /** The running version, then the later ones. */
  #versions: readonly ServiceVersion[];
  #converters = OWN_CONVERTERS;
  /** The feature level, for a state without collections. Collections know theirs. */
  #levelOfPages = NEWEST_FEATURE_LEVEL;
  #writes: PendingEntries["writes"] = new Map();
  readonly #runningState: PagedState;
  /**
   * The state after a conversion, serialized by a later version; null while the running version holds the
   * state.
   */
  #converted: PagedState | null = null;
  /** The collections after a move into them. The state of pages is then empty. */
  #moved: CollectionMap | undefined;
  /** The part of the replica's tree that a move fills. Without it, the collections stay in memory. */
  treeEntries: Entries | undefined;

  /** Only with `isEditable` may {@link follow} add a version. */
  constructor(service: Service, line: readonly ServiceVersion[], isEditable = false) {
    this.#versions = line;
    this.#runningState = service.state;
    const holdsSnapshots = (isEditable || line.length > 1) && service.state.moveInto === undefined;
    this.service = holdsSnapshots ? this.#wrapForConversion(service) : service;
  }

  /** Takes the versions of an edit or of a new evaluation. The second may have the number of the running version. */
  follow(line: readonly ServiceVersion[], converters: Converters = OWN_CONVERTERS): void {
    this.#versions = line;
    this.#converters = converters;
    this.#writes = new Map();
  }

  /** The state that the next version loads after a conversion. */
  get state(): PagedState {
    return this.#moved ?? this.service.state;
  }

  /** The outcome of {@link prepare} since the last {@link follow}. */
  get trial(): Trial {
    const converters = this.#converters;
    const writes = this.#writes;
    if (!("onChange" in this.#runningState)) return { converters };
    const stored = this.#runningState as CollectionMap;
    const converted = new BufferedWrites(stored);
    for (const [name, value] of writes) converted.set(name, value);
    return { converters, entries: { stored, converted: bufferedMap(converted) } };
  }

  /**
   * Runs the conversions up to a later version without changing the state. Returns the function that commits
   * the result. Throws if a conversion throws or exceeds a limit. Only a trial has `supervise`.
   */
  prepare(version: string, supervise: Supervisor = UNSUPERVISED): () => void {
    const line = this.#versions.slice(
      0,
      this.#versions.findLastIndex((each) => each.version === version) + 1,
    );
    for (const each of line) refuseEarlierRules(each);
    const steps = line.map((each) => ({
      ...present(each.succession, "versions that defineService made"),
      version: each.version,
      converters: this.#converters,
      featureLevel: (this.#runningState as Partial<CollectionMap>).featureLevel ?? this.#levelOfPages,
      endsTrial: supervise !== UNSUPERVISED && each.version === version,
      preparedFor: supervise === UNSUPERVISED ? version : undefined,
    }));
    invariant(steps.length > 1, "a conversion needs at least two versions");
    if (this.#runningState.moveInto !== undefined) {
      const entries = supervise((read) => prepareCollections(mapOf(this.#runningState), steps, read));
      this.#writes = entries.writes;
      return () => entries.commit();
    }
    const pages = pagesOf(this.#runningState);
    const bytes = convertSnapshots(joinPages(pages), steps, supervise);
    if (steps.at(-1)?.form.kind === "collections") {
      const entries = supervise(
        (read) => prepareCollections(new CollectionMap(), steps, read, bytes),
        bytes.length,
      );
      return () => this.#commitMove(entries);
    }
    const converted = heldSnapshot(bytes);
    // A trial load, which throws if the new version cannot read the converted state.
    line.at(-1)?.create().state.load(pagesOf(converted));
    return () => {
      this.#converted = converted;
    };
  }

  #commitMove(entries: PendingEntries): void {
    this.#moved = new CollectionMap();
    if (this.treeEntries !== undefined) this.#moved.moveInto(this.treeEntries);
    entries.commit(this.#moved);
    this.#converted = heldSnapshot(new Uint8Array(0));
  }

  #wrapForConversion(service: Service): Service {
    const current = (): PagedState => this.#converted ?? this.#runningState;
    const state: PagedState = {
      get pageCount() {
        return current().pageCount;
      },
      observe: this.#runningState.observe,
      onCheckpoint: this.#runningState.onCheckpoint,
      takeDirty: () => current().takeDirty(),
      page: (index) => current().page(index),
      load: (pages) => this.#load(pages),
      setFeatureLevel: (featureLevel, ...origin) => {
        this.#levelOfPages = featureLevel;
        this.#runningState.setFeatureLevel?.(featureLevel, ...origin);
      },
    };
    const unlessConverted = (method: "apply" | "query"): Service["apply"] => {
      return (body, invocation) => {
        if (this.#converted === null) return service[method](body, invocation);
        throw new DamagedStateError("the running version of the service cannot read the stored state");
      };
    };
    return { ...withState(service, state), apply: unlessConverted("apply"), query: unlessConverted("query") };
  }

  #load(pages: readonly Uint8Array[]): void {
    try {
      this.#runningState.load(pages);
      this.#converted = null;
    } catch (error) {
      const hasMoved = pages.length === 0;
      if (!(hasMoved || this.#versions.slice(1).some((later) => canLoad(later, pages)))) throw error;
      this.#converted = heldSnapshot(joinPages(pages));
    }
  }
}

function convertSnapshots(first: Uint8Array, steps: readonly Step[], supervise: Supervisor): Uint8Array {
  let bytes = first;
  for (const [index, { form, convert, converters }] of steps.entries()) {
    const from = steps[index - 1]?.form;
    const supervised: typeof convert = convert && ((...given) => supervise(() => convert(...given)));
    if (from?.kind === "snapshot" && form.kind === "snapshot")
      bytes = converters.convertSnapshot(bytes, [from.snapshots, form.snapshots], supervised);
  }
  return bytes;
}

/** `bytes` is the state of the last version without collections, if the line has one. */
function prepareCollections(
  saved: EntryMap,
  steps: readonly Step[],
  read: StoreRead,
  bytes?: Uint8Array,
): PendingEntries {
  const entries = new PendingEntries(
    {
      get: (name) => read(() => saved.get(name), name),
      put: (name, value) => saved.put(name, value),
      delete: (name) => saved.delete(name),
      names: (range) => read(() => saved.names(range), range.from + range.to),
      total: (from, to, withSums) => read(() => saved.total(from, to, withSums), from + to),
    },
    bytes?.length,
  );
  try {
    for (const [index, step] of steps.entries()) {
      const { version, featureLevel, form, convert, endsTrial, preparedFor, converters } = step;
      const from = steps[index - 1]?.form;
      if (from?.kind === "snapshot" && form.kind === "collections") {
        const state = { bytes: present(bytes, "a serialized state").slice(), from: from.snapshots };
        converters.moveIntoCollections(entries, { ...state, version, featureLevel, to: form.rules, convert });
      } else if (from?.kind === "collections" && form.kind === "collections")
        converters.convertCollections(entries, {
          version,
          featureLevel,
          from: rulesIn(from),
          to: rulesIn(form),
          convert,
          endsTrial,
          preparedFor,
        });
    }
  } finally {
    entries.check();
  }
  return entries;
}

/**
 * The state of collections as a map. Methods are tested, as the `CollectionMap` may be from another copy of this
 * package.
 */
function mapOf(state: PagedState): EntryMap {
  if ("get" in state && "put" in state && "delete" in state) return state as CollectionMap;
  throw new Error("a service that replaces the state of a defined service cannot be converted");
}

/** The pages of a state, as views. */
export function pagesOf(state: PagedState): Uint8Array[] {
  return Array.from({ length: state.pageCount }, (_, index) => state.page(index));
}

function heldSnapshot(bytes: Uint8Array): PagedState {
  return new SnapshotPages({ snapshot: () => bytes, restore: () => undefined });
}

function canLoad(version: ServiceVersion, pages: readonly Uint8Array[]): boolean {
  try {
    version.create().state.load(pages);
    return true;
  } catch {
    return false;
  }
}
