import { InvariantViolation } from "@destiny/core/kernel/invariant";
import { Certificate } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { Chain } from "./chain.ts";
import { HotStuffBlock, HotStuffKind } from "./messages.ts";

const NOTHING = new Uint8Array(0);

/** A block of this view on another one, or on the genesis. */
function blockOn(parent: HotStuffBlock | null, view: number): HotStuffBlock {
  const justify = parent === null ? null : certificateOf(parent);
  const value = Value.of(Uint8Array.of(view), hash);
  return HotStuffBlock.of({ view, justify, value, assignments: [], viewEnd: null }, hash);
}

function certificateOf({ view, seq, digest: name }: HotStuffBlock): Certificate {
  const kind = HotStuffKind.Certificate;
  return new Certificate({ kind, view, seq, digest: name, extension: 0, aggregate: NOTHING });
}

/** Adds the block and its certificate: the views of the blocks that this commits. */
function certify(chain: Chain, block: HotStuffBlock): number[] {
  expect(chain.add(block)).not.toBeNull();
  return chain.certify(certificateOf(block)).map(({ view }) => view);
}

test("hotstuff.md 5: three certified blocks of consecutive views commit the first, with its ancestors", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(first, 3);
  const third = blockOn(second, 4);
  expect([certify(chain, first), certify(chain, second), certify(chain, third)]).toEqual([[], [], []]);
  expect(certify(chain, blockOn(third, 5))).toEqual([1, 3]);
  expect(chain.lockedView).toBe(4);
});

test("hotstuff.md 11.2: blocks that follow each other with a view between commit nothing", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(first, 3);
  certify(chain, first);
  certify(chain, second);
  expect(certify(chain, blockOn(second, 4))).toEqual([]);
  expect(chain.committed.seq).toBe(0);
});

test("a peer that is behind gets the proof of a commit that the highest certificate does not show", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(first, 2);
  const third = blockOn(second, 3);
  for (const block of [first, second, third]) certify(chain, block);
  expect(chain.commitProofFor(0), "the highest certificate is the proof").toBeNull();

  certify(chain, blockOn(second, 5));
  expect(chain.commitProofFor(0)).toEqual(certificateOf(third));
  expect(chain.commitProofFor(first.seq), "the peer is not behind").toBeNull();
});

test("a block without its parent is not taken", () => {
  expect(new Chain().add(blockOn(blockOn(null, 1), 2))).toBeNull();
});

test("two committed chains stop the replica", () => {
  const chain = new Chain();
  const fork = (views: readonly number[]): void => {
    let parent: HotStuffBlock | null = null;
    for (const view of views) {
      parent = blockOn(parent, view);
      certify(chain, parent);
    }
  };
  fork([1, 2, 3]);
  expect(() => fork([4, 5, 6, 7])).toThrow(InvariantViolation);
});

test("a chain that begins anew at a checkpoint keeps what follows it", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(first, 2);
  for (const block of [first, second]) certify(chain, block);
  chain.restart({ view: 1, seq: 1, digest: first.digest });
  expect([chain.committed.seq, chain.tip?.seq, chain.size]).toEqual([1, 2, 2]);
  chain.restart({ view: 9, seq: 9, digest: digest("far ahead") });
  expect([chain.committed.seq, chain.tip, chain.size]).toEqual([9, null, 1]);
});

test("hotstuff.md 8: the proof of the last commit is kept, with its block, though the chain has left that out", () => {
  const chain = new Chain();
  const blocks: HotStuffBlock[] = [];
  for (const view of [1, 2, 3]) blocks.push(blockOn(blocks.at(-1) ?? null, view));
  for (const block of blocks) certify(chain, block);
  const [, second, proof] = blocks as [HotStuffBlock, HotStuffBlock, HotStuffBlock];
  certify(chain, blockOn(second, 9));
  chain.prune(1);
  expect([chain.commitProofFor(0), chain.commitProofFor(1)]).toEqual([certificateOf(proof), null]);
  expect(chain.get(proof.digest)).toBeDefined();
});

test("blocks that were left out are forgotten before they are as many as the others", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(blockOn(null, 1), 2);
  certify(chain, first);
  certify(chain, second);
  for (let view = 3; view < 1000; view += 1) {
    chain.add(blockOn(first, view));
    const certified = blockOn(view === 3 ? second : blockOn(first, view), view + 1000);
    if (view === 3) certify(chain, certified);
    chain.pruneForks();
  }
  expect(chain.size).toBeLessThanOrEqual(257);
  expect(chain.includes(second)).toBe(true);
});

test("hotstuff.md 8: logged blocks up to the root are served until they are pruned", () => {
  const chain = new Chain();
  const first = blockOn(null, 1);
  const second = blockOn(first, 2);
  const served = () => [first, second].map((block) => chain.contentsOf(block.digest));
  chain.restart(second);
  for (const block of [first, second]) chain.keepBelowRoot(block);
  expect(served()).toEqual([first, second]);
  chain.prune(2);
  expect(served()).toEqual([undefined, second]);
});
