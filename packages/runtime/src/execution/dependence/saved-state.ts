import type { PagedState } from "@destiny/core/service/interface/service";
import { BufferedWrites, bufferedMap } from "@destiny/core/service/storage/buffered-writes";
import type { EntryMap } from "@destiny/core/service/storage/entry-map";
import { pagesOf } from "@destiny/core/service/versions/convertible";

/** The state of a defined service as it is before a call. */
export interface SavedState {
  /** Runs the call on the state itself. Returns a text that is equal for calls that leave equal data. */
  change(call: () => void): string;
  /** Gives the saved data to another service's state, and does the same there. The first state is only read. */
  changeCopy(copy: PagedState, call: () => void): string;
}

/** Copies a plain state. Of collections, only the entries that the call replaces are copied. */
export function saveState(state: PagedState): SavedState {
  if (state.moveInto !== undefined) return new SavedEntries(state as PagedState & EntryMap);
  const pages = pagesOf(state);
  const change = (changed: PagedState, call: () => void): string => {
    call();
    return pagesOf(changed).map(textOf).join("");
  };
  return {
    change: (call) => change(state, call),
    changeCopy(copy, call) {
      copy.load(pages);
      return change(copy, call);
    },
  };
}

class SavedEntries implements SavedState {
  readonly #map: EntryMap;
  /** The map with the values that the call has replaced. */
  readonly #saved: BufferedWrites;

  constructor(map: EntryMap) {
    this.#map = map;
    this.#saved = new BufferedWrites(map);
  }

  change(call: () => void): string {
    const map = this.#map;
    const methods = { put: map.put, delete: map.delete, sorted: map.sorted };
    const saving = (write: EntryMap["put"]) => (name: string, value: Uint8Array) => {
      const before = this.#saved.get(name);
      this.#saved.set(name, before ? new Uint8Array(before) : null);
      return write.call(map, name, value);
    };
    Object.assign(map, { put: saving(methods.put), delete: saving(methods.delete), sorted: () => undefined });
    try {
      call();
    } finally {
      Object.assign(map, methods);
    }
    return this.#describe(this.#saved.writes.keys(), map);
  }

  changeCopy(copy: PagedState, call: () => void): string {
    const written = new BufferedWrites(this.#saved);
    // A load makes the copy forget what it has decoded.
    copy.load(Array.from({ length: copy.pageCount }, () => new Uint8Array(0)));
    Object.assign(copy, bufferedMap(written));
    call();
    return this.#describe(written.writes.keys(), written);
  }

  #describe(names: Iterable<string>, map: Pick<EntryMap, "get">): string {
    const written = [...names].map((name) => [name, textOf(map.get(name))] as const);
    const changed = written.filter(([name, value]) => value !== textOf(this.#saved.get(name)));
    return JSON.stringify(changed.map((entry) => JSON.stringify(entry)).sort());
  }
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes && Buffer.from(bytes).toString("latin1");
}
