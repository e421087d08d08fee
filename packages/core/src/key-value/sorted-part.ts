import { compareBytes } from "../kernel/bytes.ts";
import { SERVICE_PART } from "../service/storage/entries.ts";
import type { Entry } from "../state-tree/entries.ts";
import type { Position, SortedEntries } from "../state-tree/sorted-entries.ts";
import { Scratch } from "../wire/scratch.ts";
import { type Interval, NO_BYTES } from "./bytes.ts";

const ENTRY = new Scratch(4_096);
const BOUND = new Scratch(1_024);

/** Returns the next entry at each call, and undefined at the end. The state must not change meanwhile. */
export type Walk = () => Entry | undefined;

/** The store's part of the sorted tree. Its keys lack the byte of the part, and all views are brief. */
export class SortedPart {
  readonly #tree: SortedEntries;

  constructor(tree: SortedEntries) {
    this.#tree = tree;
  }

  find(key: Uint8Array): Position {
    return this.#tree.find(joined(ENTRY, key), 0, 1 + key.length);
  }

  /** Sets an entry at the position of its key; undefined deletes it. */
  write(key: Uint8Array, value: Uint8Array | undefined, at: Position): void {
    const bytes = joined(ENTRY, key, value);
    const entry = { bytes, keyStart: 0, valueStart: 1 + key.length, end: bytes.length };
    if (value === undefined) this.#tree.delete(entry, at);
    else this.#tree.put(entry, at);
  }

  count({ start, end }: Interval): number {
    if (compareBytes(start, end) >= 0) return 0;
    return this.#tree.total(joined(ENTRY, start), joined(BOUND, end), false).count;
  }

  walk({ start, end }: Interval, reverse: boolean): Walk {
    let at: Position | null = this.find(reverse ? end : start);
    let isDue = at.isFound && !reverse;
    return () => {
      if (!isDue) at &&= this.#tree.step(at, reverse);
      isDue = false;
      if (at === null || at.bytes[at.keyStart] !== SERVICE_PART) return undefined;
      const key = at.bytes.subarray(at.keyStart + 1, at.valueStart);
      const isWithin = reverse ? compareBytes(key, start) >= 0 : compareBytes(key, end) < 0;
      return isWithin ? { key, value: at.bytes.subarray(at.valueStart, at.end) } : undefined;
    };
  }
}

/** The value at a position. Unless it `isBrief`, it is a copy. */
export function valueAt(
  { isFound, bytes, valueStart, end }: Position,
  isBrief: boolean,
): Uint8Array | undefined {
  if (!isFound) return undefined;
  return isBrief ? bytes.subarray(valueStart, end) : bytes.slice(valueStart, end);
}

function joined(scratch: Scratch, key: Uint8Array, value: Uint8Array = NO_BYTES): Uint8Array {
  const bytes = scratch.view(1 + key.length + value.length);
  bytes[0] = SERVICE_PART;
  bytes.set(key, 1);
  if (value.length > 0) bytes.set(value, 1 + key.length);
  return bytes;
}
