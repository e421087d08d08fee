import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { Certificate } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { Chain } from "./chain.ts";
import { Fetching } from "./fetching.ts";
import { HotStuffBlock, HotStuffBlocks, HotStuffKind } from "./messages.ts";
import { Window } from "./window.ts";

const NOTHING = new Uint8Array(0);
const COMMANDS = Uint8Array.of(1);

/** A chain on the genesis block, newest block first. */
function chainOf(length: number, bytes: Uint8Array): HotStuffBlock[] {
  const value = Value.of(bytes, hash);
  const blocks: HotStuffBlock[] = [];
  let justify: Certificate | null = null;
  for (let view = 1; view <= length; view += 1) {
    const block = HotStuffBlock.of({ view, justify, value, assignments: [], viewEnd: null }, hash);
    const { seq, digest } = block;
    const kind = HotStuffKind.Certificate;
    justify = new Certificate({ kind, view, seq, digest, extension: 0, aggregate: NOTHING });
    blocks.push(block);
  }
  return blocks.reverse();
}

/** A replica at the genesis block that knows of no stable checkpoint. */
class Stage {
  readonly fetching: Fetching;
  fetched: readonly HotStuffBlock[] = [];
  requests = 0;

  constructor(orderWindow: number) {
    const push = ({ type }: Effect): void => {
      if (type === "send") this.requests += 1;
    };
    this.fetching = new Fetching({
      self: 0,
      n: 4,
      port: new Port({ push }, 0),
      chain: new Chain(),
      timer: 1,
      delay: 1_000,
      heightsMax: new Window(orderWindow).fetchedMax,
      canFetchState: () => false,
      fetched: (blocks) => {
        this.fetched = blocks;
      },
    });
  }

  /** Asks for the newest of the blocks, and gets them in answers of one block. */
  fetch(blocks: readonly HotStuffBlock[]): void {
    this.fetching.want(blocks[0] as HotStuffBlock, 1);
    for (const block of blocks) this.fetching.onBlocks(new HotStuffBlocks({ blocks: [block] }));
  }
}

/** How often a fetch of this many empty blocks reads a field of a block. */
function readsFor(gap: number): number {
  let reads = 0;
  const counting: ProxyHandler<HotStuffBlock> = {
    get(block, field) {
      reads += 1;
      return Reflect.get(block, field);
    },
  };
  const stage = new Stage(8);
  stage.fetch(chainOf(gap, NOTHING).map((block) => new Proxy(block, counting)));
  expect(stage.fetched.length).toBe(gap);
  return reads;
}

test("hotstuff.md 8: a gap of ten times the length takes ten times the work", () => {
  expect(readsFor(1_000) / readsFor(100)).toBeLessThan(10.5);
});

test("hotstuff.md 8: an empty answer causes no request, so a peer cannot make a replica send requests", () => {
  const stage = new Stage(8);
  stage.fetching.want(chainOf(2, NOTHING)[0] as HotStuffBlock, 1);
  stage.fetching.onBlocks(new HotStuffBlocks({ blocks: [] }));
  expect(stage.requests).toBe(1);
});

test.each([
  [2, 32],
  [8, 32],
  [16, 64],
])(
  "hotstuff.md 9: with an orderWindow of %i, a fetch holds %i blocks with commands and one answer",
  (window, most) => {
    const stage = new Stage(window);
    stage.fetch(chainOf(most + 2, COMMANDS));
    expect(stage.fetched.length).toBe(0);
    stage.fetch(chainOf(most + 1, COMMANDS));
    expect(stage.fetched.length).toBe(most + 1);
  },
);
