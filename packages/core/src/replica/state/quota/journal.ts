import type { Digest } from "../../../kernel/ids.ts";
import type { Rules } from "../../../kernel/rules.ts";
import type { ServiceTraits } from "../../../service/interface/service-traits.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { hashedKeyOf } from "../../../state-tree/text-keys.ts";
import type { Hash } from "../../../wire/value.ts";

/** What an entry counts beside its key and value. Stored records of owners and charges have this size at all levels. */
const ENTRY_BYTES = 7;

/** The change of one entry by one command. A size is 0 if the entry is absent. */
export interface EntryChange {
  /** The digest of the entry's key. */
  readonly name: Digest;
  readonly bytesBefore: number;
  bytesAfter: number;
}

type WrittenMap = Pick<Entries, "get" | "put" | "delete">;

interface Undoable extends EntryChange {
  readonly map: WrittenMap;
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
}

/** The writes of one command to the service's entries, with the values that they have replaced. */
export class Journal {
  readonly #entries: Entries;
  readonly #hash: Hash;
  readonly #sizeOf: EntrySize;
  readonly #changes = new Map<string, Undoable>();

  constructor(entries: Entries, hash: Hash, sizeOf: EntrySize) {
    this.#entries = entries;
    this.#hash = hash;
    this.#sizeOf = sizeOf;
  }

  /** To be called before each write. `value` is undefined for a deletion. */
  note(key: Uint8Array, value: Uint8Array | undefined, map: WrittenMap = this.#entries): void {
    // An entry has the same name and size in both trees, so that a move leaves its owner's record valid.
    const counted = map === this.#entries ? key : hashedKeyOf(key);
    const name = this.#hash(counted);
    // A node of a hashed index may have the key of a row of the ordered tree.
    const place = map === this.#entries ? name : `${name}+`;
    const bytesAfter = this.#sizeOf(counted, value);
    const known = this.#changes.get(place);
    if (known !== undefined) {
      known.bytesAfter = bytesAfter;
      return;
    }
    const view = map.get(key, true);
    const before = view && new Uint8Array(view);
    this.#changes.set(place, {
      map,
      name,
      key: new Uint8Array(key),
      before,
      bytesBefore: this.#sizeOf(counted, view),
      bytesAfter,
    });
  }

  /** The changes of users' data, without indexes, leases and revisions. */
  dataChanges(traits: ServiceTraits): EntryChange[] {
    return [...this.#changes.values()].filter(({ key }) => traits.isData(key));
  }

  undo(): void {
    for (const { map, key, before } of this.#changes.values()) {
      if (before === undefined) map.delete(key);
      else map.put(key, before);
    }
  }
}

/** One change for each entry. An entry that moves between the trees has two in a journal. */
export function byEntry(changes: readonly EntryChange[]): EntryChange[] {
  const entries = new Map<Digest, EntryChange>();
  for (const { name, bytesBefore, bytesAfter } of changes) {
    const known = entries.get(name) ?? { bytesBefore: 0, bytesAfter: 0 };
    entries.set(name, {
      name,
      bytesBefore: known.bytesBefore + bytesBefore,
      bytesAfter: known.bytesAfter + bytesAfter,
    });
  }
  return [...entries.values()];
}

/** What an entry counts in a share or a reserve; 0 if it is absent. */
export type EntrySize = (key: Uint8Array, value: Uint8Array | undefined) => number;

/** An entry's rows in indexes can be far larger than the entry, so they count with it. */
export function entrySizeFor({ lastingOwners }: Rules, traits: ServiceTraits): EntrySize {
  const indexBytesOf = lastingOwners ? traits.indexBytesOf : undefined;
  return (key, value) =>
    value === undefined ? 0 : ENTRY_BYTES + key.length + value.length + (indexBytesOf?.(key, value) ?? 0);
}
