import { AssignRequest, Certificate, type Message, Vote } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { bytes, digest, hash, pinFrames } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import {
  HOTSTUFF_MESSAGES,
  HotStuffBlock,
  HotStuffBlocks,
  HotStuffFetch,
  HotStuffKind,
  HotStuffState,
  HotStuffSync,
  HotStuffTimeout,
  HotStuffWish,
} from "./messages.ts";

const place = { view: 3, seq: 0x0a0b_0c0d_0e0f, digest: digest("block") };
const high = new Certificate({
  kind: HotStuffKind.Certificate,
  ...place,
  extension: 0,
  aggregate: bytes(6, 0x60),
});
const vote = new Vote({ kind: HotStuffKind.Vote, ...place, share: bytes(3, 0x50) });
const viewEnd = { view: 4, aggregate: bytes(5, 0x70) };
const assignment = new AssignRequest({
  client: digest("client"),
  coordinator: 2,
  nonce: 7,
  signature: bytes(64, 1),
});
const value = Value.of(bytes(9, 0x10), hash);
const block = HotStuffBlock.of({ view: 5, justify: high, value, assignments: [assignment], viewEnd }, hash);
const empty = Value.of(bytes(0, 0), hash);
const first = HotStuffBlock.of(
  { view: 1, justify: null, value: empty, assignments: [], viewEnd: null },
  hash,
);

const samples: Record<string, Message> = {
  block,
  first,
  vote,
  timeout: new HotStuffTimeout({ view: 4, high, vote, share: bytes(3, 0x40) }),
  firstTimeout: new HotStuffTimeout({ view: 1, high: null, vote: null, share: bytes(3, 0x40) }),
  sync: new HotStuffSync({ high, viewEnd }),
  wish: new HotStuffWish({ view: 9 }),
  fetch: new HotStuffFetch({ digest: digest("block"), above: 12 }),
  blocks: new HotStuffBlocks({ blocks: [block, first] }),
  smallestBlocks: new HotStuffBlocks({ blocks: [first] }),
  state: new HotStuffState({ votedView: 5, lockedView: 3, high, voted: place }),
  firstState: new HotStuffState({ votedView: 1, lockedView: 0, high: null, voted: null }),
};

pinFrames(new URL("vectors.json", import.meta.url), samples);

test("every kind of HotStuff's has a vector", () => {
  const kinds = new Set(Object.values(samples).map(({ kind }) => kind));
  expect([...kinds].sort()).toEqual(Object.keys(HOTSTUFF_MESSAGES).map(Number).sort());
});

test("a block's name does not depend on who signed for its parent", () => {
  const signedByOthers = new Certificate({ ...high, aggregate: bytes(7, 0x20) });
  expect(HotStuffBlock.of({ ...block, justify: signedByOthers, viewEnd: null }, hash).digest).toBe(
    block.digest,
  );
  expect(HotStuffBlock.of({ ...block, view: 6 }, hash).digest).not.toBe(block.digest);
});
