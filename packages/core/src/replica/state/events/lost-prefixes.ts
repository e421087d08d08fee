import { compareBytes } from "../../../kernel/bytes.ts";
import type { EventFilter } from "../../../service/interface/invocation.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";
import { passes } from "./event-questions.ts";

const PREFIXES_MAX = 16;
const PREFIX_BYTES_MAX = 128;

/** Events under this prefix were deleted, and none of them had a number above `last`. */
interface Lost extends EventFilter {
  last: number;
}

/** A summary of the keys of deleted events, of bounded size. It covers every such key, and may cover more. */
export class LostPrefixes {
  /** In the order of their keys. */
  #prefixes: Lost[] = [];

  add(key: Uint8Array, number: number): void {
    const known = this.#prefixes.find((each) => passes(each, key));
    if (known !== undefined) known.last = Math.max(known.last, number);
    else this.#insert(new Uint8Array(key.subarray(0, PREFIX_BYTES_MAX)), number);
    if (this.#prefixes.length > PREFIXES_MAX) this.#insert(this.#longestSharedPrefix(), 0);
  }

  /** Whether a deleted event with a number above `after` may pass the filter. */
  affects(filter: EventFilter, after: number): boolean {
    return this.#prefixes.some(
      (each) => each.last > after && (passes(each, filter.key) || passes(filter, each.key)),
    );
  }

  write(out: Writer): void {
    out.u8(this.#prefixes.length);
    for (const { key, last } of this.#prefixes) out.bytes(key).u48(last);
  }

  read(input: Reader): void {
    this.#prefixes = Array.from({ length: input.u8() }, () => ({
      key: new Uint8Array(input.bytes(PREFIX_BYTES_MAX)),
      isPrefix: true,
      last: input.u48(),
    }));
  }

  /** Adds a prefix in place of the prefixes that begin with it. */
  #insert(key: Uint8Array, last: number): void {
    const added: Lost = { key, isPrefix: true, last };
    const prefixes = [added];
    for (const each of this.#prefixes) {
      if (passes(added, each.key)) added.last = Math.max(added.last, each.last);
      else prefixes.push(each);
    }
    this.#prefixes = prefixes.sort((a, b) => compareBytes(a.key, b.key));
  }

  #longestSharedPrefix(): Uint8Array {
    let longest: Uint8Array = new Uint8Array(0);
    let previous = longest;
    for (const { key } of this.#prefixes) {
      let length = 0;
      while (length < key.length && key[length] === previous[length]) length += 1;
      if (length > longest.length) longest = key.slice(0, length);
      previous = key;
    }
    return longest;
  }
}
