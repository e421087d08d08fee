import type { EntryMap } from "@destiny/core/service/collections/collection-changes";
import type { PagedState } from "@destiny/core/service/interface/service";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import { decodeUtf8 } from "@destiny/core/wire/utf8";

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

/** Values by the names of their entries; undefined for an entry that does not exist. */
type Values = Map<string, Uint8Array | undefined>;

class SavedEntries implements SavedState {
  readonly #map: EntryMap;
  readonly #replaced: Values = new Map();

  constructor(map: EntryMap) {
    this.#map = map;
  }

  change(call: () => void): string {
    const map = this.#map;
    const methods = { put: map.put, delete: map.delete };
    const saving = (write: EntryMap["put"]) => (name: string, value: Uint8Array) => {
      const before = this.#savedValue(name);
      this.#replaced.set(name, before && new Uint8Array(before));
      return write.call(map, name, value);
    };
    Object.assign(map, { put: saving(methods.put), delete: saving(methods.delete) });
    try {
      call();
    } finally {
      Object.assign(map, methods);
    }
    return this.#describe(new Map([...this.#replaced.keys()].map((name) => [name, map.get(name)])));
  }

  changeCopy(copy: PagedState, call: () => void): string {
    const written: Values = new Map();
    const read = (name: string) => (written.has(name) ? written.get(name) : this.#savedValue(name));
    const write = (key: Uint8Array, value?: Uint8Array): boolean => {
      const name = decodeUtf8(key);
      const existed = read(name) !== undefined;
      written.set(name, value && new Uint8Array(value));
      return existed;
    };
    copy.moveInto?.({ get: (key) => read(decodeUtf8(key)), put: write, delete: write, entries: () => [] });
    // The move has written the copy's initial entries.
    written.clear();
    call();
    return this.#describe(written);
  }

  #savedValue(name: string): Uint8Array | undefined {
    return this.#replaced.has(name) ? this.#replaced.get(name) : this.#map.get(name);
  }

  #describe(written: Values): string {
    const changed = [...written].filter(([name, value]) => textOf(value) !== textOf(this.#savedValue(name)));
    return JSON.stringify(changed.map(([name, value]) => JSON.stringify([name, textOf(value)])).sort());
  }
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes && Buffer.from(bytes).toString("latin1");
}
