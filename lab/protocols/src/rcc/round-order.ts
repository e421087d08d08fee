import type { Digest } from "@destiny/core/kernel/ids";
import { fromDigest } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

const DRAWS_PER_BLOCK = 8;

/**
 * Shuffles the contributions to a round into their order of execution. The seed is the hash of `digests`, the
 * digests of all values decided for the round, so the primary that proposes last cannot choose its position
 * without trying many batches (rcc.md 4).
 */
export function shuffled<Item>(
  items: readonly Item[],
  digests: readonly Digest[],
  hash: Hash,
): readonly Item[] {
  if (items.length < 2) return items;
  const seed = new Writer(digests.length * 32);
  for (const digest of digests) seed.digest(digest);
  const draws = new Draws(hash(seed.finish()), hash);
  const order = [...items];
  for (let last = order.length - 1; last > 0; last -= 1) {
    const other = draws.next() % (last + 1);
    const item = order[other] as Item;
    order[other] = order[last] as Item;
    order[last] = item;
  }
  return order;
}

/** Pseudo-random 32-bit numbers, read from a hash chain: the seed, the hash of the seed, and so on. */
class Draws {
  readonly #hash: Hash;
  #randomBlock: Digest;
  #drawsFromBlock = 0;

  constructor(seed: Digest, hash: Hash) {
    this.#randomBlock = seed;
    this.#hash = hash;
  }

  next(): number {
    if (this.#drawsFromBlock === DRAWS_PER_BLOCK) {
      this.#randomBlock = this.#hash(fromDigest(this.#randomBlock));
      this.#drawsFromBlock = 0;
    }
    const bytes = fromDigest(this.#randomBlock);
    const draw = new DataView(bytes.buffer).getUint32(this.#drawsFromBlock * 4, true);
    this.#drawsFromBlock += 1;
    return draw;
  }
}
