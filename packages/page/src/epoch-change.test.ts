import { expect, test } from "vitest";
import { beginningEpochOf, seeEpoch } from "./epoch-change.ts";

const inEpoch = (number: number, ready?: number) => ({
  epoch: { number, slotsBefore: 0, featureLevel: 10, service: null, members: [0, 1, 2] },
  change: ready === undefined ? null : { digest: "", ready, required: 3, unready: null },
});

test("an epoch counts as beginning for a while after its first sign, and a later sign does not prolong that", () => {
  const pending = seeEpoch(null, [inEpoch(4, 2)], 1_000);
  expect(beginningEpochOf(pending, 1_000)).toBeUndefined();
  const ending = seeEpoch(pending, [inEpoch(4, 3)], 2_000);
  expect(beginningEpochOf(ending, 2_000)).toBe(5);
  const begun = seeEpoch(seeEpoch(ending, [], 3_000), [inEpoch(5)], 10_000);
  expect([16_000, 17_000].map((at) => beginningEpochOf(begun, at))).toEqual([5, undefined]);
});

test("a page that opens while the replicas are in two epochs sees the change", () => {
  expect(beginningEpochOf(seeEpoch(null, [inEpoch(4), inEpoch(5)], 1_000), 1_000)).toBe(5);
});
