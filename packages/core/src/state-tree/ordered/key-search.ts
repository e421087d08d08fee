import { endOf, FIRST, HEAD_BYTES, keyLength } from "../page-bytes.ts";
import { boundOf, ORDERED_KEY_BYTES_MAX } from "./branch-bytes.ts";

const GROUP_ENTRIES = 5;

type Children = readonly { readonly bound: string }[];

/** A branch, which keeps what {@link forksOf} gives for its children until their bounds change. */
interface Searched {
  forks: readonly number[] | null;
}

/**
 * The search for one key, from the root down to a page. Neighbouring keys have long common beginnings, so the
 * search keeps track of the bytes that it need not compare again. It reads few bounds, because in a large tree
 * each bound is a miss of the processor's cache.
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
    for (let cell = 0; cell < forks.length; cell += 1) {
      const fork = forks[cell] as number;
      const shared = this.#sharedBelow;
      // A bound that leaves the previous bound later than the key does is below the key too.
      if (fork >> 8 > shared) continue;
      const order = fork >> 8 < shared ? -1 : byteAt(this.key, shared) - (fork & 0xff);
      if (order < 0) this.#sharedAbove = fork >> 8;
      if (order < 0 || (order === 0 && this.#precedes((children[cell + 1] as Children[0]).bound)))
        return cell;
    }
    return forks.length;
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

  #precedes(bound: string): boolean {
    let at = this.#sharedBelow + 1;
    while (at < bound.length && byteAt(this.key, at) === bound.charCodeAt(at)) at += 1;
    const precedes = at < bound.length && byteAt(this.key, at) < bound.charCodeAt(at);
    if (precedes) this.#sharedAbove = at;
    else this.#sharedBelow = at;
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
  const text = boundOf(key.subarray(0, ORDERED_KEY_BYTES_MAX));
  return Math.max(
    0,
    children.findLastIndex(({ bound }) => bound <= text),
  );
}

/** For each bound after the first: the offset at which it differs from the bound before, times 256, plus its byte there. */
function forksOf(children: Children): number[] {
  const forks: number[] = [];
  for (let cell = 1; cell < children.length; cell += 1) {
    const before = (children[cell - 1] as Children[0]).bound;
    const { bound } = children[cell] as Children[0];
    let at = 0;
    while (at < before.length && before.charCodeAt(at) === bound.charCodeAt(at)) at += 1;
    forks.push((at << 8) | bound.charCodeAt(at));
  }
  return forks;
}

function byteAt(key: Uint8Array, at: number): number {
  return at < key.length ? (key[at] as number) : -1;
}
