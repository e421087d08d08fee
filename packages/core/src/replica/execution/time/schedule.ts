import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { PendingCommands } from "../../../service/interface/pending-commands.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Holdings } from "../../../wire/accounts.ts";
import { Reader } from "../../../wire/reader.ts";
import { isUserOrOrganisation, readUser, writeUser } from "../../../wire/user-id.ts";
import { Writer } from "../../../wire/writer.ts";
import {
  SCHEDULED_ENTRY_BYTES,
  type ScheduleDemand,
  type ScheduledCommand,
  scheduledBytesOf,
} from "../invocation/schedule-changes.ts";
import { fits, TIME_LIMITS } from "./limits.ts";

/** First byte of the key of a scheduled command. */
const SCHEDULED = 1;

/**
 * The sort key of a scheduled command. Commands run in the order of `at`, and of `number` if the times are
 * equal.
 */
interface Place {
  readonly at: number;
  /** A serial number that is unique among all commands that the cluster has scheduled. */
  readonly number: number;
}

/** A scheduled command's place, and the index of that place in the heap. */
interface HeapItem extends Place {
  index: number;
}

/** The scheduled commands: one entry of the tree for each, and their order in memory. */
export class Schedule implements PendingCommands {
  readonly #entries: Entries;
  /** A binary heap with the first command at index 0. */
  readonly #heap: HeapItem[] = [];
  readonly #byNumber = new Map<number, HeapItem>();
  readonly #hasShares: boolean;
  readonly #countMax: number;
  readonly #counts = new Holdings();
  readonly #bytes = new Holdings();

  constructor(entries: Entries, hasShares: boolean, countMax: number = TIME_LIMITS.scheduledMax) {
    this.#countMax = countMax;
    this.#entries = entries;
    this.#hasShares = hasShares;
    for (const { key, value } of entries.entries()) {
      if (key[0] !== SCHEDULED) continue;
      const input = new Reader(key.subarray(1));
      this.#push({ at: input.u48(), number: input.u48() });
      this.#account(new Reader(value).digest(), 1, value.length - DIGEST_BYTES);
    }
  }

  get size(): number {
    return this.#heap.length;
  }

  /** What the commands take in the state tree. */
  get storedBytes(): number {
    return this.#bytes.total + this.size * SCHEDULED_ENTRY_BYTES;
  }

  /** The time of the first command; infinite if there is none. */
  get due(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /** The reason why the commands cannot be scheduled; null if they can. */
  refusal({ caller, count, bytes, replacedBytes }: ScheduleDemand): string | null {
    const { scheduledBytesMax } = TIME_LIMITS;
    // A command may pass on its own room and the room of what it has cancelled, even if other clients have since reduced its caller's
    // share. Otherwise they could end a command that repeats itself, such as the check of a lease.
    const needsCount = count > (replacedBytes === undefined ? 0 : 1);
    const needsBytes = bytes > (replacedBytes ?? 0);
    const counted = { own: this.#counts.counted(caller, count), total: this.size + count };
    if (needsCount && !fits(counted, this.#countMax, this.#hasShares)) {
      return this.#hasShares
        ? shareRefusal(caller, `${this.#counts.ofAccount(caller)}`)
        : `at most ${this.#countMax} commands can be scheduled at a time`;
    }
    const sized = { own: this.#bytes.counted(caller, bytes), total: this.#bytes.total + bytes };
    if (!needsBytes || fits(sized, scheduledBytesMax, this.#hasShares)) return null;
    return this.#hasShares
      ? shareRefusal(caller, `${this.#bytes.ofAccount(caller)} bytes`)
      : `all scheduled commands together can have at most ${scheduledBytesMax} bytes`;
  }

  add(scheduled: ScheduledCommand, number: number): void {
    const [{ at, caller }, value] = [scheduled, encodeEntry(scheduled)];
    this.#entries.put(keyOf({ at, number }), value);
    this.#push({ at, number });
    this.#account(caller, 1, value.length - DIGEST_BYTES);
  }

  /** Removes and returns the first command. */
  take(): ScheduledCommand & Place {
    return this.remove(present(this.#heap[0], "a command must be scheduled").number);
  }

  /** The command with this number, unless that command has run or was cancelled. */
  find(number: number): ScheduledCommand | undefined {
    const item = this.#byNumber.get(number);
    return item && this.#read(item);
  }

  /** Removes and returns the command with this number, which must exist. */
  remove(number: number): ScheduledCommand & Place {
    const item = present(this.#byNumber.get(number), "the command must be scheduled");
    const scheduled = this.#read(item);
    const key = keyOf(item);
    this.#entries.delete(key);
    this.#byNumber.delete(number);
    const last = this.#heap.pop() as HeapItem;
    if (last !== item) this.#settle(last, item.index);
    this.#account(scheduled.caller, -1, -scheduledBytesOf(scheduled));
    return scheduled;
  }

  #read({ at, number }: Place): ScheduledCommand & Place {
    const stored = present(this.#entries.get(keyOf({ at, number })), "the entry of a scheduled command");
    return { ...decodeEntry(new Uint8Array(stored)), at, number };
  }

  /** The first `count` commands that run after a place, in their order. Reads only those from the tree. */
  *following(after: Place | undefined, count: number): Generator<ScheduledCommand & Place> {
    const firstOf = (places: Place[]): Place[] =>
      places.sort((a, b) => (isBefore(a, b) ? -1 : 1)).slice(0, count);
    let found: Place[] = [];
    let last: Place | undefined;
    for (const place of this.#heap) {
      if ((after !== undefined && !isBefore(after, place)) || isBefore(last, place)) continue;
      if (found.push(place) < 2 * count) continue;
      found = firstOf(found);
      last = found.at(-1);
    }
    for (const place of firstOf(found)) yield this.#read(place);
  }

  *commands(): Iterable<Uint8Array> {
    for (const { key, value } of this.#entries.entries())
      if (key[0] === SCHEDULED) yield decodeEntry(value).command;
  }

  rewrite(change: (command: Uint8Array) => Uint8Array): void {
    const changed: (readonly [key: Uint8Array, value: Uint8Array])[] = [];
    for (const { key, value } of this.#entries.entries()) {
      if (key[0] !== SCHEDULED) continue;
      const { caller, user, command: before } = decodeEntry(value);
      const after = change(before);
      if (after === before) continue;
      changed.push([key.slice(), encodeEntry({ caller, user, command: after })]);
      this.#account(caller, 0, after.length - before.length);
    }
    for (const [key, value] of changed) this.#entries.put(key, value);
  }

  /**
   * Replaces each command for which `replace` returns another, and makes that one due by `at`. Returns their
   * number.
   */
  bringForward(at: number, replace: (scheduled: ScheduledCommand) => Uint8Array | null): number {
    let count = 0;
    for (const place of this.#heap.toSorted((a, b) => a.number - b.number)) {
      const scheduled = this.#read(place);
      const command = replace(scheduled);
      if (command === null) continue;
      this.remove(place.number);
      this.add({ ...scheduled, at: Math.min(at, place.at), command }, place.number);
      count += 1;
    }
    return count;
  }

  #account(caller: Digest, count: number, bytes: number): void {
    this.#counts.add(caller, count);
    this.#bytes.add(caller, bytes);
  }

  #push({ at, number }: Place): void {
    const item = { at, number, index: this.#heap.length };
    this.#byNumber.set(number, item);
    this.#settle(item, item.index);
  }

  /** Puts an item into a free index of the heap, and moves the item up or down until the heap is in order. */
  #settle(item: HeapItem, free: number): void {
    const heap = this.#heap;
    let index = free;
    for (;;) {
      const parent = index === 0 ? undefined : heap[(index - 1) >> 1];
      const [left, right] = [heap[2 * index + 1], heap[2 * index + 2]];
      const child = isBefore(right, left) ? right : left;
      const movesUp = isBefore(item, parent);
      if (!movesUp && !isBefore(child, item)) break;
      const other = (movesUp ? parent : child) as HeapItem;
      heap[index] = other;
      [index, other.index] = [other.index, index];
    }
    heap[index] = item;
    item.index = index;
  }
}

function shareRefusal(caller: Digest, held: string): string {
  return isUserOrOrganisation(caller)
    ? `this user or its organisation has used up its share of the scheduled commands: the organisation has ${held} that have not run`
    : `this client has used up its share of the scheduled commands, with ${held} that have not run`;
}

function isBefore(a: Place | undefined, b: Place | undefined): boolean {
  return a !== undefined && b !== undefined && (a.at < b.at || (a.at === b.at && a.number < b.number));
}

function keyOf({ at, number }: Place): Uint8Array {
  return new Writer(13).u8(SCHEDULED).u48(at).u48(number).finish();
}

function encodeEntry({ caller, user, command }: Omit<ScheduledCommand, "at">): Uint8Array {
  const out = new Writer(DIGEST_BYTES + command.length).digest(caller);
  if (isUserOrOrganisation(caller)) writeUser(out, present(user, "the user of a user's id"));
  return out.raw(command).finish();
}

function decodeEntry(value: Uint8Array): Omit<ScheduledCommand, "at"> {
  const input = new Reader(value);
  const caller = input.digest();
  return {
    caller,
    ...(isUserOrOrganisation(caller) && { user: readUser(input) }),
    command: input.raw(input.remaining),
  };
}
