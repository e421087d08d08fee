import { crc32 } from "node:zlib";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { BackgroundWork } from "@destiny/core/service/interface/background-work";
import type { PagedState, Service } from "@destiny/core/service/interface/service";
import type { SortedEntries } from "@destiny/core/state-tree/sorted-entries";
import type { Entries } from "@destiny/core/state-tree/state-tree";

type MapMembers = Pick<PagedState, "moveInto">;
type MapMethods = Pick<Entries, "get" | "put" | "delete">;

/**
 * Computes checksums of a service's state. When the log is replayed, they reveal a command that changes the
 * state differently although its result is the same.
 */
export class StateChecksums {
  /** The service for the replica to run. Its writes are observed if its state is a map. */
  readonly service: Service;
  /** Whether the service is the built-in store, which has no code that a user can edit. */
  readonly isBuiltIn: boolean;
  /** The sum of the checksums of the writes since it was last taken; null while writes are not observed. */
  #writesChecksum: number | null = null;
  #loadCount = 0;

  constructor(service: Service) {
    this.isBuiltIn = service.id?.name === KEY_VALUE.name;
    this.service = this.isBuiltIn ? service : this.#observeService(service);
  }

  /** How often the pages of the state were replaced as a whole, as by a state transfer. */
  get loads(): number {
    return this.#loadCount;
  }

  /** A checksum of the writes to a map since the last call, in any order; null for other states. */
  takeWrites(): number | null {
    const writes = this.#writesChecksum;
    if (writes !== null) this.#writesChecksum = 0;
    return writes;
  }

  /** A checksum of all pages, in time linear in the state's size; null for a map, which may exceed memory. */
  ofWholeState(): number | null {
    const { state } = this.service;
    if (state.moveInto !== undefined) return null;
    let checksum = 0;
    for (let index = 0; index < state.pageCount; index += 1)
      checksum = extendCrc(checksum, state.page(index));
    return checksum;
  }

  #observeService(service: Service): Service {
    return {
      ...(service.id !== undefined && { id: service.id }),
      ...(service.describe !== undefined && { describe: service.describe.bind(service) }),
      apply: service.apply.bind(service),
      query: service.query.bind(service),
      ...(service.mayReadEvents && { mayReadEvents: service.mayReadEvents.bind(service) }),
      recurring: service.recurring,
      readsWithSlot: service.readsWithSlot,
      state: this.#observeState(service.state),
    };
  }

  /**
   * Wraps a state to observe it. The return type forces every optional member of `PagedState` to be
   * forwarded.
   */
  #observeState(state: PagedState): PagedState & Required<Omit<PagedState, keyof MapMembers>> {
    return {
      get pageCount() {
        return state.pageCount;
      },
      setFeatureLevel: (...given) => state.setFeatureLevel?.(...given),
      background: state.background && this.#observeBackground(state.background),
      view: state.view,
      onCheckpoint: state.onCheckpoint,
      observe: state.observe,
      entryWatchers: state.entryWatchers,
      takeDirty: () => state.takeDirty(),
      page: (index) => state.page(index),
      load: (pages) => {
        this.#loadCount += 1;
        state.load(pages);
      },
      ...(state.moveInto !== undefined && this.#observeMap(state)),
    };
  }

  /** A replica that starts from a checkpoint does not repeat what was written for it, so that counts for no entry. */
  #observeBackground(background: BackgroundWork): BackgroundWork {
    return {
      ...background,
      beforeCheckpoint: () => {
        const checksum = this.#writesChecksum;
        background.beforeCheckpoint();
        this.#writesChecksum = checksum;
      },
    };
  }

  #observeMap(state: PagedState): MapMembers {
    return {
      moveInto: (entries) => {
        state.moveInto?.(this.#observeEntries(entries));
        this.#writesChecksum = 0;
      },
    };
  }

  #observeEntries(entries: Entries): Entries {
    const { tree, ordered } = entries;
    let last: { readonly target: SortedEntries; readonly observed: SortedEntries } | undefined;
    return {
      tree,
      sorted: () => {
        const target = entries.sorted?.();
        if (last?.target !== target) last = target && { target, observed: this.#observeSorted(target) };
        return last?.observed;
      },
      entries: () => entries.entries(),
      ...this.#observeWrites(entries),
      ordered: ordered && {
        keys: (range) => ordered.keys(range),
        total: (...given) => ordered.total(...given),
        ...this.#observeWrites(ordered),
      },
    };
  }

  /** A write has the same checksum as through `ordered`, whose keys lack the byte of their part. */
  #observeSorted(sorted: SortedEntries): SortedEntries {
    return {
      find: sorted.find.bind(sorted),
      step: sorted.step.bind(sorted),
      total: sorted.total.bind(sorted),
      put: (entry, at) => {
        this.#add(crc32(entry.bytes.subarray(entry.keyStart + 1, entry.end)));
        sorted.put(entry, at);
      },
      delete: (entry, at) => {
        this.#add(crc32(entry.bytes.subarray(entry.keyStart + 1, entry.valueStart), 1));
        sorted.delete(entry, at);
      },
    };
  }

  #add(checksum: number): void {
    if (this.#writesChecksum !== null) this.#writesChecksum = (this.#writesChecksum + checksum) >>> 0;
  }

  #observeWrites(entries: MapMethods): MapMethods {
    return {
      get: (key, isBrief) => entries.get(key, isBrief),
      put: (key, value) => {
        this.#add(extendCrc(extendCrc(0, key), value));
        return entries.put(key, value);
      },
      delete: (key) => {
        this.#add(extendCrc(1, key));
        return entries.delete(key);
      },
    };
  }
}

/** Extends a CRC-32. Empty input is skipped, because zlib would reset the checksum. */
function extendCrc(checksum: number, bytes: Uint8Array): number {
  return bytes.length === 0 ? checksum : crc32(bytes, checksum);
}
