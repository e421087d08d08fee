import { present } from "@destiny/core/kernel/invariant";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { placesKey, placesNumber, RANGES } from "./layout.ts";
import { GROUP, PlaceGroup } from "./place-group.ts";
import type { Operation, SealedDatabase } from "./sealed-database.ts";

const ENTRY_BYTES = 8;
/** Added to the number of a node that is stored as a difference: names the place of the other node. No node has such a number. */
const BASES = 2 ** 47;

/** A node in the file. */
export interface PlacedNode {
  readonly id: number;
  readonly place: number;
  /** If it is stored as a difference: where the other node is. */
  readonly base?: number | undefined;
}

/** What has changed since the last time. */
export interface PlaceChanges {
  readonly added: readonly PlacedNode[];
  readonly removed: readonly number[];
}

/**
 * Where each node is in the file of nodes: in memory, about ten bytes for each, and on the disk. There every change is noted with others in a
 * record, and some groups are written anew with it, one after the other. Once all have been, the changes from before that are not needed.
 * A number is given once: so a node is there if any record names it, and none says that it was removed.
 */
export class NodePlaces {
  readonly #groups = new Map<number, PlaceGroup>();
  /** Groups that the disk has. */
  readonly #written = new Set<number>();
  /** Numbers of the records of changes. */
  #changes: number[] = [];
  #next = 1;
  #end = 1;
  /** Groups that are to be written anew before the changes below a number can go. */
  #round: number[] = [];
  #before = 1;
  /** Bytes of groups that may be written: as many as there were of changes. */
  #due = 0;

  /** @throws DamagedRecordError when they cannot be read */
  constructor(database: SealedDatabase) {
    for (const key of database.keys(RANGES.placeGroups.start, RANGES.placeGroups.end)) {
      const group = placesNumber(key);
      this.#written.add(group);
      const input = new Reader(present(database.read(key), "a record that was listed"));
      while (input.remaining > 0) this.#add(group * GROUP + input.u16(), input.u48());
    }
    const removed: number[] = [];
    for (const key of database.keys(RANGES.placeChanges.start, RANGES.placeChanges.end)) {
      const input = new Reader(present(database.read(key), "a record that was listed"));
      for (let left = input.u32(); left > 0; left -= 1) this.#add(input.u48(), input.u48());
      while (input.remaining > 0) removed.push(input.u48());
      this.#next = placesNumber(key);
      this.#changes.push(this.#next);
      this.#next += 1;
    }
    for (const id of removed) this.#remove(id);
  }

  /** No node that was ever named has a number from here on. */
  get end(): number {
    return this.#end;
  }

  get(id: number): number | undefined {
    return this.#groups.get(Math.floor(id / GROUP))?.get(indexOf(id));
  }

  /** Where the other node is, if what is in this one's place is a difference. */
  baseOf(id: number): number | undefined {
    return this.get(BASES + id);
  }

  /** The places of these nodes, and of those that they are differences to. */
  usedBy(ids: readonly number[]): number[] {
    const places: number[] = [];
    for (const id of ids)
      for (const place of [this.get(id), this.baseOf(id)]) if (place !== undefined) places.push(place);
    return places;
  }

  /** Every place in use; one that several nodes share comes several times. */
  visit(visitor: (place: number) => void): void {
    for (const places of this.#groups.values()) places.visit((_, place) => visitor(place));
  }

  /** Numbers of all nodes from one on, in no order. */
  numbers(from: number): number[] {
    const found: number[] = [];
    for (const [group, places] of this.#groups) {
      if ((group + 1) * GROUP <= from || group * GROUP >= BASES) continue;
      places.visit((at) => {
        if (group * GROUP + at >= from) found.push(group * GROUP + at);
      });
    }
    return found;
  }

  /** Takes changes in, and gives what has to be written for them, as one. */
  change(changes: PlaceChanges): readonly Operation[] {
    const added = entriesOf(changes.added);
    const removed = changes.removed.flatMap((id) => (this.baseOf(id) === undefined ? id : [id, BASES + id]));
    for (const [id, place] of added) this.#add(id, place);
    for (const id of removed) this.#remove(id);
    const record = encodeChanges(added, removed);
    const operations: Operation[] = [{ key: placesKey("change", this.#next), value: record }];
    if (this.#round.length === 0) this.#startRound();
    this.#changes.push(this.#next);
    this.#next += 1;
    this.#due += record.length;
    for (let group = this.#round.at(-1); group !== undefined; group = this.#round.at(-1)) {
      const bytes = ENTRY_BYTES * (this.#groups.get(group)?.size ?? 0);
      if (bytes > this.#due) return operations;
      this.#due -= bytes;
      this.#round.pop();
      operations.push({ key: placesKey("group", group), value: this.#encodeGroup(group) });
    }
    for (const number of this.#changes)
      if (number < this.#before) operations.push({ key: placesKey("change", number), value: null });
    this.#changes = this.#changes.filter((number) => number >= this.#before);
    return operations;
  }

  #startRound(): void {
    this.#round = [...new Set([...this.#groups.keys(), ...this.#written])];
    this.#before = this.#next;
  }

  #encodeGroup(group: number): Uint8Array | null {
    const places = this.#groups.get(group);
    if (places === undefined) {
      this.#written.delete(group);
      return null;
    }
    this.#written.add(group);
    const out = new Writer(ENTRY_BYTES * places.size);
    places.visit((at, place) => out.u16(at).u48(place));
    return out.finish();
  }

  #add(id: number, place: number): void {
    const group = Math.floor(id / GROUP);
    let places = this.#groups.get(group);
    if (places === undefined) {
      places = new PlaceGroup();
      this.#groups.set(group, places);
    }
    places.set(indexOf(id), place);
    this.#passed(id);
  }

  #passed(id: number): void {
    if (id < BASES) this.#end = Math.max(this.#end, id + 1);
  }

  #remove(id: number): void {
    this.#passed(id);
    const group = Math.floor(id / GROUP);
    const places = this.#groups.get(group);
    places?.delete(indexOf(id));
    if (places?.size === 0) this.#groups.delete(group);
  }
}

type PlaceEntry = readonly [id: number, place: number];

/** In its group. The remainder of a number above 2^31 would take many times as long. */
function indexOf(id: number): number {
  return id & (GROUP - 1);
}

function entriesOf(nodes: readonly PlacedNode[]): readonly PlaceEntry[] {
  const entries: PlaceEntry[] = [];
  for (const { id, place, base } of nodes) {
    entries.push([id, place]);
    if (base !== undefined) entries.push([BASES + id, base]);
  }
  return entries;
}

function encodeChanges(added: readonly PlaceEntry[], removed: readonly number[]): Uint8Array {
  const out = new Writer(4 + 12 * added.length + 6 * removed.length).u32(added.length);
  for (const [id, place] of added) out.u48(id).u48(place);
  for (const id of removed) out.u48(id);
  return out.finish();
}
