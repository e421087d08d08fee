import { present } from "@destiny/core/kernel/invariant";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import type { ChecksummedDatabase, Operation } from "../file/checksummed-database.ts";
import { numberInPlacesKey, placesKey, RANGES } from "../file/layout.ts";
import { GROUP_SIZE, PlaceGroup } from "./place-group.ts";
import type { PlacedNode } from "./stored-nodes.ts";

const ENTRY_BYTES = 8;
/**
 * For a node stored as a difference, the place of its base is kept under the node's number plus this offset.
 * No real node has such a number.
 */
const BASE_ID_OFFSET = 2 ** 47;

/** Nodes added and removed since the previous change. */
export interface PlaceChanges {
  readonly added: readonly PlacedNode[];
  readonly removed: readonly number[];
}

/**
 * The index from node numbers to places in the file of nodes. It is held in memory (about ten bytes per node)
 * and persisted as a log of change records plus a snapshot of each group of nodes. Every change also rewrites
 * some snapshots, in rounds; when a round is complete, the change records from before the round are deleted.
 * Node numbers are never reused, so a node exists if any record names it and no record removes it.
 */
export class NodePlaces {
  readonly #groups = new Map<number, PlaceGroup>();
  /** The groups that have a snapshot in the database. */
  readonly #groupsWithSnapshot = new Set<number>();
  /** Numbers of the records of changes. */
  #changes: number[] = [];
  #nextChangeNumber = 1;
  #end = 1;
  /**
   * Groups whose snapshots must be rewritten before the change records below `#firstChangeOfRound` can be
   * deleted.
   */
  #groupsToSnapshot: number[] = [];
  #firstChangeOfRound = 1;
  /** Byte budget for rewriting snapshots. Each change record adds its own size. */
  #snapshotBudgetBytes = 0;

  /** @throws DamagedRecordError when a snapshot or a change record cannot be read */
  constructor(database: ChecksummedDatabase) {
    for (const key of database.keys(RANGES.placeGroups.start, RANGES.placeGroups.end)) {
      const group = numberInPlacesKey(key);
      this.#groupsWithSnapshot.add(group);
      const input = new Reader(present(database.read(key), "a record that was listed"));
      while (input.remaining > 0) this.#add(group * GROUP_SIZE + input.u16(), input.u48());
    }
    const removed: number[] = [];
    for (const key of database.keys(RANGES.placeChanges.start, RANGES.placeChanges.end)) {
      const input = new Reader(present(database.read(key), "a record that was listed"));
      for (let left = input.u32(); left > 0; left -= 1) this.#add(input.u48(), input.u48());
      while (input.remaining > 0) removed.push(input.u48());
      this.#nextChangeNumber = numberInPlacesKey(key);
      this.#changes.push(this.#nextChangeNumber);
      this.#nextChangeNumber += 1;
    }
    for (const id of removed) this.#remove(id);
  }

  /** Exclusive upper bound of the node numbers seen in any record. */
  get end(): number {
    return this.#end;
  }

  get(id: number): number | undefined {
    return this.#groups.get(Math.floor(id / GROUP_SIZE))?.get(indexOf(id));
  }

  /** The place of a node's base, if the node is stored as a difference. */
  baseOf(id: number): number | undefined {
    return this.get(BASE_ID_OFFSET + id);
  }

  /** The places of these nodes and of their bases. */
  usedBy(ids: readonly number[]): number[] {
    const places: number[] = [];
    for (const id of ids)
      for (const place of [this.get(id), this.baseOf(id)]) if (place !== undefined) places.push(place);
    return places;
  }

  /** Visits every place in use, once for each node that refers to it. */
  visit(visitor: (place: number) => void): void {
    for (const places of this.#groups.values()) places.visit((_, place) => visitor(place));
  }

  /** The numbers of all nodes that are at least `from`, unsorted. */
  numbers(from: number): number[] {
    const found: number[] = [];
    for (const [group, places] of this.#groups) {
      if ((group + 1) * GROUP_SIZE <= from || group * GROUP_SIZE >= BASE_ID_OFFSET) continue;
      places.visit((at) => {
        if (group * GROUP_SIZE + at >= from) found.push(group * GROUP_SIZE + at);
      });
    }
    return found;
  }

  /** Applies changes in memory, and returns the operations that persist them in one transaction. */
  change(changes: PlaceChanges): readonly Operation[] {
    const { added } = changes;
    const removed = changes.removed.flatMap((id) =>
      this.baseOf(id) === undefined ? id : [id, BASE_ID_OFFSET + id],
    );
    for (const { id, place } of added) this.#add(id, place);
    for (const id of removed) this.#remove(id);
    const record = encodeChanges(added, removed);
    const operations: Operation[] = [{ key: placesKey("change", this.#nextChangeNumber), value: record }];
    if (this.#groupsToSnapshot.length === 0) this.#startSnapshotRound();
    this.#changes.push(this.#nextChangeNumber);
    this.#nextChangeNumber += 1;
    this.#snapshotBudgetBytes += record.length;
    for (
      let group = this.#groupsToSnapshot.at(-1);
      group !== undefined;
      group = this.#groupsToSnapshot.at(-1)
    ) {
      const bytes = ENTRY_BYTES * (this.#groups.get(group)?.size ?? 0);
      if (bytes > this.#snapshotBudgetBytes) return operations;
      this.#snapshotBudgetBytes -= bytes;
      this.#groupsToSnapshot.pop();
      operations.push({ key: placesKey("group", group), value: this.#encodeGroup(group) });
    }
    for (const number of this.#changes)
      if (number < this.#firstChangeOfRound)
        operations.push({ key: placesKey("change", number), value: null });
    this.#changes = this.#changes.filter((number) => number >= this.#firstChangeOfRound);
    return operations;
  }

  #startSnapshotRound(): void {
    this.#groupsToSnapshot = [...new Set([...this.#groups.keys(), ...this.#groupsWithSnapshot])];
    this.#firstChangeOfRound = this.#nextChangeNumber;
  }

  #encodeGroup(group: number): Uint8Array | null {
    const places = this.#groups.get(group);
    if (places === undefined) {
      this.#groupsWithSnapshot.delete(group);
      return null;
    }
    this.#groupsWithSnapshot.add(group);
    const out = new Writer(ENTRY_BYTES * places.size);
    places.visit((at, place) => out.u16(at).u48(place));
    return out.finish();
  }

  #add(id: number, place: number): void {
    const group = Math.floor(id / GROUP_SIZE);
    let places = this.#groups.get(group);
    if (places === undefined) {
      places = new PlaceGroup();
      this.#groups.set(group, places);
    }
    places.set(indexOf(id), place);
    this.#raiseEnd(id);
  }

  #raiseEnd(id: number): void {
    if (id < BASE_ID_OFFSET) this.#end = Math.max(this.#end, id + 1);
  }

  #remove(id: number): void {
    this.#raiseEnd(id);
    const group = Math.floor(id / GROUP_SIZE);
    const places = this.#groups.get(group);
    places?.delete(indexOf(id));
    if (places?.size === 0) this.#groups.delete(group);
  }
}

/** A node's index within its group. A mask is used because `%` is many times slower above 2^31. */
function indexOf(id: number): number {
  return id & (GROUP_SIZE - 1);
}

function encodeChanges(added: readonly PlacedNode[], removed: readonly number[]): Uint8Array {
  const out = new Writer(4 + 12 * added.length + 6 * removed.length).u32(added.length);
  for (const { id, place } of added) out.u48(id).u48(place);
  for (const id of removed) out.u48(id);
  return out.finish();
}
