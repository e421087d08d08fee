import type { Effect } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import { present } from "@destiny/core/kernel/invariant";
import { Certificate } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { hash } from "@destiny/testkit/wire/vectors";
import { beforeEach, expect, test } from "vitest";
import { Chain, type ChainedBlock } from "./chain.ts";
import { HotStuffBlock, HotStuffKind, HotStuffState } from "./messages.ts";
import { Voter } from "./voter.ts";

const effects: Effect[] = [];

beforeEach(() => {
  effects.length = 0;
});

function voterOf(chain: Chain): Voter {
  const port = new Port({ push: (effect) => void effects.push(effect) }, 0);
  return new Voter({
    self: 3,
    n: 4,
    instance: 0,
    port,
    jobs: new Jobs(port),
    chain,
    unheard: new Set(),
    own: () => {},
  });
}

/** A block of this view in the chain, on another one or on the genesis; a quorum voted for the parent. */
function add(chain: Chain, view: number, parent: ChainedBlock | null, byte = 0): ChainedBlock {
  const justify = parent && certificateOf(parent);
  if (justify !== null) chain.certify(justify);
  const value = Value.of(Uint8Array.of(byte), hash);
  const block = HotStuffBlock.of({ view, justify, value, assignments: [], viewEnd: null }, hash);
  return present(chain.add(block), "the parent is here");
}

function certificateOf({ view, seq, digest }: ChainedBlock): Certificate {
  const fields = { view, seq, digest, extension: 0, aggregate: new Uint8Array(0) };
  return new Certificate({ kind: HotStuffKind.Certificate, ...fields });
}

/** What was written before the vote, in this order. */
function written(): readonly unknown[] {
  return effects.flatMap((effect) => (effect.type === "persist" ? [effect.record.message] : []));
}

test("5: one vote in each view, and none in a view that was given up", () => {
  const chain = new Chain();
  const voter = voterOf(chain);
  const first = add(chain, 1, null);
  expect(voter.allows(first)).toBe(true);
  voter.cast(first);
  expect(voter.allows(add(chain, 1, null, 1))).toBe(false);
  const second = add(chain, 2, first);
  voter.abstain(2);
  expect([voter.allows(second), voter.allows(add(chain, 3, first))]).toEqual([false, true]);
});

test("4: a restart does not give a replica another vote", () => {
  const chain = new Chain();
  voterOf(chain).cast(add(chain, 5, null));
  const state = written().find((message) => message instanceof HotStuffState);
  const again = voterOf(chain);
  again.recover(present(state, "the vote is written"));
  expect([again.allows(add(chain, 5, null, 1)), again.allows(add(chain, 6, null))]).toEqual([false, true]);
});

test("5: no vote for a block that leaves out the one on which the replica is locked, unless its parent is newer", () => {
  const chain = new Chain();
  const voter = voterOf(chain);
  const first = add(chain, 1, null);
  const locked = add(chain, 2, first);
  const third = add(chain, 3, locked);
  add(chain, 4, third);
  expect(chain.lockedView).toBe(2);
  expect(voter.allows(add(chain, 5, first))).toBe(false);
  expect(voter.allows(add(chain, 6, locked))).toBe(true);
});

test("4: the blocks that others voted for and this replica has fetched are durable before its vote for what follows them", () => {
  const chain = new Chain();
  const first = add(chain, 1, null);
  const second = add(chain, 2, first);
  const third = add(chain, 3, second);
  const voter = voterOf(chain);
  voter.cast(second);
  voter.cast(third);
  expect(written().filter((message) => message instanceof HotStuffBlock)).toEqual([
    first.block,
    second.block,
    third.block,
  ]);
});
