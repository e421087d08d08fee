import { present } from "@destiny/core/kernel/invariant";
import type { PagedState } from "@destiny/core/service/interface/service";
import type { Entries, OrderedEntries, TreeView } from "@destiny/core/state-tree/entries";
import type { SortedEntries } from "@destiny/core/state-tree/sorted-entries";

/**
 * Wraps the state of a service that exists only once in the process, so that the `Replica` of each epoch can
 * use it. The service can be given its map of entries (`moveInto`) only once, so it gets a forwarding map.
 * For each later `Replica`, that map is pointed at the new replica's tree, which to the service looks like a
 * state transfer.
 */
export function lastingState(state: PagedState): PagedState {
  const switched = new SwitchedEntries();
  let hasMoved = false;
  let level: number | undefined;
  return {
    get pageCount() {
      return state.pageCount;
    },
    background: state.background,
    observe: state.observe,
    takeDirty: () => state.takeDirty(),
    page: (index) => state.page(index),
    load: (pages) => state.load(pages),
    setFeatureLevel(featureLevel, founding, continues) {
      if (featureLevel === level) return;
      level = featureLevel;
      state.setFeatureLevel?.(featureLevel, founding, continues);
    },
    ...(state.moveInto && {
      moveInto(entries: Entries) {
        switched.switchTo(entries);
        if (!hasMoved) state.moveInto?.(switched);
        hasMoved = true;
      },
    }),
  };
}

class SwitchedEntries implements Entries {
  tree: TreeView | undefined;
  readonly ordered: OrderedEntries = {
    get: (key) => this.#ordered().get(key),
    put: (key, value) => this.#ordered().put(key, value),
    delete: (key) => this.#ordered().delete(key),
    readAhead: (keys) => this.#ordered().readAhead?.(keys),
    keys: (range) => this.#ordered().keys(range),
    total: (...given) => this.#ordered().total(...given),
  };
  readonly sorted = (): SortedEntries | undefined => this.#target.sorted?.();
  #target!: Entries;
  /**
   * The offset that is added to the present target's generation, so that generations keep growing when the
   * target changes.
   */
  #generationsBefore = 0;

  switchTo(target: Entries): this {
    this.#generationsBefore = this.tree === undefined ? 0 : this.tree.generation() + 1;
    this.#target = target;
    // A service may keep the view, so the view stays the same object.
    if (target.tree !== undefined) this.tree ??= this.#view();
    return this;
  }

  get(key: Uint8Array, isBrief?: boolean): Uint8Array | undefined {
    return this.#target.get(key, isBrief);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#target.readAhead?.(keys);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return this.#target.put(key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.#target.delete(key);
  }

  entries(): ReturnType<Entries["entries"]> {
    return this.#target.entries();
  }

  #ordered(): OrderedEntries {
    return present(this.#target.ordered, "an ordered tree in every epoch");
  }

  #view(): TreeView {
    const tree = (): TreeView => present(this.#target.tree, "a tree in every epoch");
    return {
      hash: (...parts) => tree().hash(...parts),
      generation: () => this.#generationsBefore + tree().generation(),
      scan: (position) => tree().scan(position),
    };
  }
}
