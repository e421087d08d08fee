import type { PagedState } from "../../../service/interface/service.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import type { ORDERED_PART } from "../../../state-tree/tree-content.ts";
import { SERVICE_PART } from "../../../state-tree/tree-content.ts";
import { writeClient } from "../../../wire/clients/client-id.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { ClientTable } from "../clients/client-table.ts";

/** First byte of every key in the tree: the part of the state that the entry belongs to. 15 is `ORDERED_PART`. */
export const Part = {
  /** The client table, with one record per client. */
  Clients: 1,
  /** The roster with the identities of the replicas' trusted subsystems, and the pending change of epoch. */
  Members: 2,
  /** Pages of a service whose state comes in pages. */
  Pages: 3,
  /** Entries of a service whose state is a map. */
  Map: SERVICE_PART as typeof SERVICE_PART,
  /** The agreed time, the requests that wait for it, and scheduled commands. */
  Time: 5,
  /** The events that commands have emitted. */
  Events: 6,
  /** The reports on the disks, and the owners of the entries that count towards shares of the quota. */
  Quota: 9,
  /** The outgoing messages that no gateway has acknowledged. */
  Messages: 10,
  /** The outcomes of commands with idempotency keys. */
  Idempotency: 11,
  /** The recent work of identities, and the identities that wait for a turn. */
  Work: 12,
  /** Issuing keys, certified keys and revoked users. */
  Users: 13,
  /** The records of attachments, without their bytes. */
  Attachments: 14,
} as const;
export type Part = (typeof Part)[keyof typeof Part];

/** Prefixes a key with the byte of its part. */
export function partKey(part: Part | typeof ORDERED_PART, key: Uint8Array): Uint8Array {
  const full = new Uint8Array(1 + key.length);
  full[0] = part;
  full.set(key, 1);
  return full;
}

/** Maximum size of one entry. Larger values are split. */
const PIECE_BYTES = 65_536;

/** Stores the values of one part of the state, each split into entries of at most `PIECE_BYTES`. */
class SplitValues {
  readonly #entries: Entries;
  readonly #part: Part;

  constructor(entries: Entries, part: Part) {
    this.#entries = entries;
    this.#part = part;
  }

  put(name: Uint8Array, bytes: Uint8Array): void {
    let piece = 0;
    for (let at = 0; at < bytes.length || piece === 0; at += PIECE_BYTES) {
      this.#entries.put(this.#key(name, piece), bytes.subarray(at, at + PIECE_BYTES));
      piece += 1;
    }
    this.#deleteFrom(name, piece);
  }

  /** Returns whether the value existed. */
  delete(name: Uint8Array): boolean {
    return this.#deleteFrom(name, 0) > 0;
  }

  #deleteFrom(name: Uint8Array, first: number): number {
    let piece = first;
    while (this.#entries.delete(this.#key(name, piece))) piece += 1;
    return piece - first;
  }

  #key(name: Uint8Array, piece: number): Uint8Array {
    const key = new Uint8Array(3 + name.length);
    key[0] = this.#part;
    key.set(name, 1);
    key[name.length + 1] = piece >> 8;
    key[name.length + 2] = piece;
    return key;
  }
}

/** The reassembled values of one part of the state, by name. */
export type ValuesByName = ReadonlyMap<string, Uint8Array>;

/** A part of the state that lives outside the tree and is copied into the tree before each checkpoint. */
export interface CopiedPart {
  readonly part: Part;
  /**
   * Writes the changed values to the tree, or all values if `all` is set. The tree's shape depends on the order of
   * the writes, so they are sorted. A replica that has restarted may also write equal values, which changes nothing.
   */
  copyToTree(all: boolean): void;
  /** Replaces the part's contents with the values read from the tree. Throws DecodeError. */
  load(found: ValuesByName): void;
}

/**
 * A part of the state that reads and writes its entries in the tree directly. A part without entries leaves
 * the state's digest as it is.
 */
export interface DirectPart {
  readonly part: Part;
  /**
   * Called when the tree becomes the state, and again whenever a restart or a state transfer has replaced the
   * entries.
   */
  open(entries: Entries): void;
  /** Called before each checkpoint, for a part that keeps some of its changes in memory until then. */
  flush?(): void;
}

/** Copies a state that consists of numbered pages into the tree, as one value for each page. */
export class PagedPart implements CopiedPart {
  readonly part: Part;
  readonly #state: PagedState;
  readonly #entries: SplitValues;

  constructor(part: Part, state: PagedState, entries: Entries) {
    this.part = part;
    this.#state = state;
    this.#entries = new SplitValues(entries, part);
  }

  copyToTree(all: boolean): void {
    const { pageCount } = this.#state;
    // A service's own state may list its pages in any order.
    const dirty = Uint32Array.from(this.#state.takeDirty()).sort();
    for (const index of all ? Array.from({ length: pageCount }, (_, each) => each) : dirty) {
      if (index < pageCount) this.#entries.put(pageName(index), this.#state.page(index));
    }
    for (let index = pageCount; this.#entries.delete(pageName(index));) index += 1;
  }

  load(found: ValuesByName): void {
    const pages: Uint8Array[] = [];
    for (let index = 0; index < found.size; index += 1) {
      const page = found.get(nameOf(pageName(index)));
      if (page === undefined) throw new DecodeError("a state that lacks a page");
      pages.push(page);
    }
    this.#state.load(pages);
  }
}

/** Name of the entry that holds the client table's floor. No client's key is empty. */
const FLOOR_NAME = new Uint8Array(0);

/** Copies the client table into the tree, as one value for each client. */
export class ClientPart implements CopiedPart {
  readonly part: Part = Part.Clients;
  readonly #clients: ClientTable;
  readonly #entries: SplitValues;

  constructor(clients: ClientTable, entries: Entries) {
    this.#clients = clients;
    this.#entries = new SplitValues(entries, Part.Clients);
  }

  copyToTree(all: boolean): void {
    const records = this.#clients.takeRecords(all).toSorted(([a], [b]) => (a < b ? -1 : 1));
    for (const [client, record] of records) {
      const name = writeClient(new Writer(64), client).finish();
      if (record === null) this.#entries.delete(name);
      else this.#entries.put(name, record);
    }
    const floor = this.#clients.floorRecord();
    if (floor !== null) this.#entries.put(FLOOR_NAME, floor);
  }

  load(found: ValuesByName): void {
    this.#clients.loadRecords([...found.values()]);
  }
}

/** Reassembles the values of a {@link CopiedPart} from its entries in the tree. */
export function findPart(
  entries: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>,
): ValuesByName {
  const names = new Map<string, Uint8Array[]>();
  for (const { key, value } of entries) {
    if (key.length < 3) throw new DecodeError("an entry of no part of the state");
    const name = nameOf(key.subarray(1, -2));
    const list = names.get(name) ?? [];
    names.set(name, list);
    list[(key[key.length - 2] as number) * 256 + (key[key.length - 1] as number)] = value;
  }
  return new Map([...names].map(([name, list]) => [name, join(list)]));
}

function join(pieces: readonly (Uint8Array | undefined)[]): Uint8Array {
  let length = 0;
  for (const piece of pieces) {
    if (piece === undefined) throw new DecodeError("a value that lacks a piece");
    length += piece.length;
  }
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece as Uint8Array, at);
    at += (piece as Uint8Array).length;
  }
  return bytes;
}

function pageName(index: number): Uint8Array {
  return Uint8Array.of(index >>> 24, index >>> 16, index >>> 8, index);
}

function nameOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}
