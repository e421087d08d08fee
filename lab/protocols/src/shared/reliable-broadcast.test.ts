import { FaultModel } from "@destiny/core/kernel/fault-model";
import { digest } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { type Broadcastable, ReliableBroadcasts } from "./reliable-broadcast.ts";

const ONE = digest("one");
const OTHER = digest("other");
/** The broadcast in which the tests vote. */
const INDEX = 2;

/** Replica 0 of four, and what it has said. */
function start(): { readonly broadcast: ReliableBroadcasts<Broadcastable>; readonly said: string[] } {
  const said: string[] = [];
  const vote = (_index: number, type: string): void => void said.push(type);
  return {
    said,
    broadcast: new ReliableBroadcasts({ self: 0, faults: FaultModel.byzantine(4), count: 3, vote }),
  };
}

test("3: a quorum of echoes makes a replica ready, without the batch too", () => {
  const { broadcast, said } = start();
  broadcast.onEcho(INDEX, 1, ONE);
  broadcast.onEcho(INDEX, 2, ONE);
  expect(said).toEqual([]);
  broadcast.onEcho(INDEX, 3, ONE);
  expect(said).toEqual(["ready"]);
});

test("3: f + 1 ready votes make a replica ready, and a quorum delivers", () => {
  const { broadcast, said } = start();
  broadcast.onReady(INDEX, 1, ONE);
  expect(said).toEqual([]);
  // Its own is the third.
  broadcast.onReady(INDEX, 2, ONE);
  expect(said).toEqual(["ready"]);
  expect(broadcast.certified(INDEX)).toBe(ONE);
});

test("3: of each replica one vote counts, and two votes for different batches deliver none", () => {
  const { broadcast, said } = start();
  for (let i = 0; i < 3; i += 1) broadcast.onEcho(INDEX, 1, ONE);
  broadcast.onEcho(INDEX, 1, OTHER);
  for (let i = 0; i < 3; i += 1) broadcast.onReady(INDEX, 1, ONE);
  broadcast.onReady(INDEX, 2, OTHER);
  expect(said).toEqual([]);
  expect(broadcast.certified(INDEX)).toBeNull();
});
