import { type ByteRange, copyRange } from "../../wire/byte-ranges.ts";

const NO_BYTES = new Uint8Array(0);

/** Some bytes of an array. Unlike a view, a span can be set again, so the hot path makes none. */
export class Span implements ByteRange {
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;

  static of(bytes: Uint8Array, start = 0, end: number = bytes.length): Span {
    return new Span().set(bytes, start, end);
  }

  get length(): number {
    return this.end - this.start;
  }

  set(bytes: Uint8Array, start: number, end: number): this {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    return this;
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  copyTo(target: Uint8Array, at: number): void {
    copyRange(this, target, at);
  }

  /** How many first bytes equal those of another array between two offsets. */
  sharedWith(other: Uint8Array, from: number, to: number): number {
    const { bytes, start } = this;
    const most = Math.min(this.length, to - from);
    let count = 0;
    while (count < most && bytes[start + count] === other[from + count]) count += 1;
    return count;
  }

  /** Whether these bytes sort before those of another array between two offsets. */
  isBelow(other: Uint8Array, from: number, to: number): boolean {
    const shared = this.sharedWith(other, from, to);
    if (shared === to - from) return false;
    return (
      shared === this.length || (this.bytes[this.start + shared] as number) < (other[from + shared] as number)
    );
  }
}
