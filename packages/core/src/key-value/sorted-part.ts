import { compareBytes, joinBytes } from "../kernel/bytes.ts";
import type { Entry } from "../state-tree/entries.ts";
import type { Position, SortedEntries } from "../state-tree/sorted-entries.ts";
import { SERVICE_PART } from "../state-tree/tree-content.ts";
import { Scratch } from "../wire/scratch.ts";
import { type Interval, NO_BYTES } from "./bytes.ts";

const PART = Uint8Array.of(SERVICE_PART);
const ENTRY = new Scratch(4_096);
const BOUND = new Scratch(1_024);

/** Returns the next entry at each call, and undefined at the end. The state must not change meanwhile. */
export type Walk = () => Entry | undefined;

/** The store's part of the sorted tree. Its keys lack the byte of the part, and all views are brief. */
export class SortedPart {
  readonly #tree: SortedEntries;
  #slab: { bytes: Uint8Array; buffer: ArrayBufferLike; offset: number } | undefined;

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

  /** All keys of the interval begin with the same `sharedBytes` bytes, which the walk leaves out. */
  walk({ start, end }: Interval, reverse: boolean, sharedBytes: number): Walk {
    let at: Position | null = this.find(reverse ? end : start);
    let isDue = at.isFound && !reverse;
    const bound = joinBytes(PART, reverse ? start : end);
    return () => {
      if (!isDue) at &&= this.#tree.step(at, reverse);
      isDue = false;
      if (at === null || isBelow(at, bound) === reverse) return undefined;
      const { bytes, keyStart, valueStart } = at;
      const key = this.#view(bytes, keyStart + 1 + sharedBytes, valueStart);
      return { key, value: this.#view(bytes, valueStart, at.end) };
    };
  }

  /** Like `subarray`, which would look the buffer up each time, at twice the cost of the view. */
  #view(bytes: Uint8Array, start: number, end: number): Uint8Array {
    if (this.#slab?.bytes !== bytes) this.#slab = { bytes, buffer: bytes.buffer, offset: bytes.byteOffset };
    return new Uint8Array(this.#slab.buffer, this.#slab.offset + start, end - start);
  }
}

function isBelow({ bytes, keyStart, valueStart }: Position, bound: Uint8Array): boolean {
  const length = valueStart - keyStart;
  for (let i = 0; i < length && i < bound.length; i += 1)
    if (bytes[keyStart + i] !== bound[i]) return (bytes[keyStart + i] as number) < (bound[i] as number);
  return length < bound.length;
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
