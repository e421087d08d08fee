import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { ScheduleDemand, ScheduledCommand } from "../operations/running-invocation.ts";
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

/** The number and the size of one client's scheduled commands. */
interface Held {
  readonly count: number;
  readonly bytes: number;
}

const NOTHING_HELD: Held = { count: 0, bytes: 0 };

/** The scheduled commands: one entry of the tree for each, and their order in memory. */
export class Schedule {
  readonly #entries: Entries;
  /** A binary heap with the first command at index 0. */
  readonly #heap: Place[] = [];
  readonly #hasShares: boolean;
  readonly #byCaller = new Map<Digest, Held>();
  #bytes = 0;

  constructor(entries: Entries, hasShares: boolean) {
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

  /** The time of the first command; infinite if there is none. */
  get due(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /** The reason why the commands cannot be scheduled; null if they can. */
  refusal({ caller, count, bytes, replacedBytes }: ScheduleDemand): string | null {
    const { scheduledMax, scheduledBytesMax } = TIME_LIMITS;
    const own = this.#byCaller.get(caller) ?? NOTHING_HELD;
    // A scheduled command may pass its own room on, even if other clients have since reduced its caller's share. Otherwise they could
    // end a command that repeats itself, such as the check of a lease.
    const needsCount = replacedBytes === undefined || count > 1;
    const needsBytes = replacedBytes === undefined || bytes > replacedBytes;
    const counted = { own: own.count + count, total: this.size + count };
    if (needsCount && !fits(counted, scheduledMax, this.#hasShares)) {
      return this.#hasShares
        ? `this client has used up its share of the scheduled commands, with ${own.count} that have not run`
        : `at most ${scheduledMax} commands can be scheduled at a time`;
    }
    const sized = { own: own.bytes + bytes, total: this.#bytes + bytes };
    if (!needsBytes || fits(sized, scheduledBytesMax, this.#hasShares)) return null;
    return this.#hasShares
      ? `this client has used up its share of the scheduled commands, with ${own.bytes} bytes that have not run`
      : `all scheduled commands together can have at most ${scheduledBytesMax} bytes`;
  }

  add({ at, caller, command }: ScheduledCommand, number: number): void {
    const value = new Writer(DIGEST_BYTES + command.length).digest(caller).raw(command).finish();
    this.#entries.put(keyOf({ at, number }), value);
    this.#push({ at, number });
    this.#account(caller, 1, command.length);
  }

  /** Removes and returns the first command. */
  take(): ScheduledCommand & Place {
    const place = this.#pop();
    const key = keyOf(place);
    const value = new Uint8Array(present(this.#entries.get(key), "the entry of a scheduled command"));
    this.#entries.delete(key);
    const [caller, command] = [new Reader(value).digest(), value.subarray(DIGEST_BYTES)];
    this.#account(caller, -1, -command.length);
    return { caller, command, ...place };
  }

  #account(caller: Digest, count: number, bytes: number): void {
    const held = this.#byCaller.get(caller) ?? NOTHING_HELD;
    if (held.count + count === 0) this.#byCaller.delete(caller);
    else this.#byCaller.set(caller, { count: held.count + count, bytes: held.bytes + bytes });
    this.#bytes += bytes;
  }

  #push(place: Place): void {
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!isBefore(place, heap[parent])) break;
      heap[index] = heap[parent] as Place;
      index = parent;
    }
    heap[index] = place;
  }

  #pop(): Place {
    const heap = this.#heap;
    const first = present(heap[0], "a command must be scheduled");
    const last = heap.pop() as Place;
    if (heap.length === 0) return first;
    let index = 0;
    for (;;) {
      const left = 2 * index + 1;
      const child = isBefore(heap[left + 1], heap[left]) ? left + 1 : left;
      if (!isBefore(heap[child], last)) break;
      heap[index] = heap[child] as Place;
      index = child;
    }
    heap[index] = last;
    return first;
  }
}

function isBefore(a: Place | undefined, b: Place | undefined): boolean {
  return a !== undefined && b !== undefined && (a.at < b.at || (a.at === b.at && a.number < b.number));
}

function keyOf({ at, number }: Place): Uint8Array {
  return new Writer(13).u8(SCHEDULED).u48(at).u48(number).finish();
}
