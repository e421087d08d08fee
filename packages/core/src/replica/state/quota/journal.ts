import type { Digest } from "../../../kernel/ids.ts";
import { RESERVED } from "../../../service/key-value/bytes.ts";
import { HEAD_BYTES } from "../../../state-tree/page-bytes.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import type { Hash } from "../../../wire/value.ts";

/** What keeps its entries in the service's part of the tree. */
export type MapKind = "store" | "collections" | "other";

/** The change of one entry by one command. A size is 0 if the entry is absent. */
export interface EntryChange {
  /** The digest of the entry's key. */
  readonly name: Digest;
  readonly bytesBefore: number;
  bytesAfter: number;
}

interface Undoable extends EntryChange {
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
}

const COLON = 0x3a;
const NUMBER_SIGN = 0x23;

/** The writes of one command to the service's entries, with the values that they have replaced. */
export class Journal {
  readonly #entries: Entries;
  readonly #hash: Hash;
  readonly #changes = new Map<Digest, Undoable>();

  constructor(entries: Entries, hash: Hash) {
    this.#entries = entries;
    this.#hash = hash;
  }

  /** To be called before each write. `value` is undefined for a deletion. */
  note(key: Uint8Array, value: Uint8Array | undefined): void {
    const name = this.#hash(key);
    const bytesAfter = sizeOf(key, value);
    const known = this.#changes.get(name);
    if (known !== undefined) {
      known.bytesAfter = bytesAfter;
      return;
    }
    const view = this.#entries.get(key);
    const before = view && new Uint8Array(view);
    this.#changes.set(name, {
      name,
      key: new Uint8Array(key),
      before,
      bytesBefore: sizeOf(key, view),
      bytesAfter,
    });
  }

  /**
   * The changes of users' data. Indexes, leases and the store's history are left out, because a deletion or a
   * read may grow them.
   */
  dataChanges(kind: MapKind): EntryChange[] {
    return [...this.#changes.values()].filter(({ key }) => isData(key, kind));
  }

  undo(): void {
    for (const { key, before } of this.#changes.values()) {
      if (before === undefined) this.#entries.delete(key);
      else this.#entries.put(key, before);
    }
  }
}

/** The size of an entry in the tree, whose keys begin with the byte of their part. */
function sizeOf(key: Uint8Array, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : HEAD_BYTES + 1 + key.length + value.length;
}

function isData(key: Uint8Array, kind: MapKind): boolean {
  if (kind === "store") return key[0] !== RESERVED;
  // A collection's name is followed by a colon in its entries, and by a number sign in the nodes of its indexes.
  return kind === "other" || key.find((byte) => byte === COLON || byte === NUMBER_SIGN) === COLON;
}
