import { charactersOf } from "../../node.ts";
import { endOf, FIRST, HEAD_BYTES, keyLength } from "../page-bytes.ts";
import { ORDERED_KEY_BYTES_MAX } from "./branch-bytes.ts";

const GROUP_ENTRIES = 5;

type Children = readonly { readonly bound: string }[];

/** A branch, which keeps what {@link forksOf} gives for its children until their bounds change. */
interface Searched {
  forks: string | null;
}

/**
 * The search for one key, from the root down to a page. Neighbouring keys have long common beginnings, so the
 * search keeps track of the bytes that it need not compare again. It reads a branch's bounds from one text, because
 * in a large tree each object is a miss of the processor's cache.
 */
export class KeySearch {
  readonly key: Uint8Array;
  /** How many first bytes the key shares with the nearest lower and the nearest higher bound seen so far. */
  #sharedBelow = 0;
  #sharedAbove = 0;

  constructor(key: Uint8Array) {
    this.key = key;
  }

  /** The index of the child to which the key belongs. The search must continue in that child. */
  childIn(branch: Searched, children: Children): number {
    branch.forks ??= forksOf(children);
    const { forks } = branch;
    let cell = 0;
    for (let at = 0; at < forks.length; cell += 1) {
      const fork = forks.charCodeAt(at);
      const start = at + 2;
      at = start + forks.charCodeAt(at + 1);
      // A bound that leaves the previous bound later than the key does is below the key too.
      if (fork > this.#sharedBelow) continue;
      if (fork < this.#sharedBelow) this.#sharedAbove = fork;
      else if (!this.#precedes(forks, start, at)) continue;
      break;
    }
    return cell;
  }

  /** As `findEntry`. Offsets are found one after the other, so the search ends at the first group with a higher key. */
  entryIn(page: Uint8Array): number {
    let start = FIRST;
    let at = FIRST;
    for (let count = 1; at < page.length; at = endOf(page, at), count += 1) {
      if (count % GROUP_ENTRIES !== 0) continue;
      if (this.#compare(page, at) < 0) break;
      start = at;
    }
    for (; start < at; start = endOf(page, start)) {
      const order = this.#compare(page, start);
      if (order <= 0) return order === 0 ? start : ~start;
    }
    return ~at;
  }

  /** The offset of the first entry whose key is not below the key. */
  offsetIn(page: Uint8Array): number {
    const found = this.entryIn(page);
    return found < 0 ? ~found : found;
  }

  /** Whether the rest of the key is below the rest of a bound, which lies from `start` to `end`. */
  #precedes(forks: string, start: number, end: number): boolean {
    let shared = this.#sharedBelow;
    let at = start;
    for (; at < end && byteAt(this.key, shared) === forks.charCodeAt(at); at += 1) shared += 1;
    const precedes = at < end && byteAt(this.key, shared) < forks.charCodeAt(at);
    if (precedes) this.#sharedAbove = shared;
    else this.#sharedBelow = shared;
    return precedes;
  }

  #compare(page: Uint8Array, entry: number): number {
    const { key } = this;
    const start = entry + HEAD_BYTES;
    const length = keyLength(page, entry);
    const end = Math.min(key.length, length);
    let at = Math.min(this.#sharedBelow, this.#sharedAbove);
    while (at < end && key[at] === page[start + at]) at += 1;
    return at < end ? (key[at] as number) - (page[start + at] as number) : key.length - length;
  }
}

/** The index of the child to which a key belongs, for a branch at any level. */
export function childFor(children: Children, key: Uint8Array): number {
  // No bound is longer, so further bytes cannot change the answer.
  const text = charactersOf(key.subarray(0, ORDERED_KEY_BYTES_MAX));
  return Math.max(
    0,
    children.findLastIndex(({ bound }) => bound <= text),
  );
}

/** For each bound after the first: the offset at which it differs from the bound before, the length of its rest, and that rest. */
function forksOf(children: Children): string {
  const forks: string[] = [];
  for (let cell = 1; cell < children.length; cell += 1) {
    const before = (children[cell - 1] as Children[0]).bound;
    const { bound } = children[cell] as Children[0];
    let at = 0;
    while (at < before.length && before.charCodeAt(at) === bound.charCodeAt(at)) at += 1;
    forks.push(String.fromCharCode(at, bound.length - at), bound.slice(at));
  }
  return forks.join("");
}

function byteAt(key: Uint8Array, at: number): number {
  return at < key.length ? (key[at] as number) : -1;
}
