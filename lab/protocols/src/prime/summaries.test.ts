import { FaultModel } from "@destiny/core/kernel/fault-model";
import { bytes } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { PrimeSummary } from "./messages.ts";
import { Summaries } from "./summaries.ts";

function summary(signer: number, reached: readonly number[], start = 1): PrimeSummary {
  return new PrimeSummary({ signer, start, reached, signature: bytes(8, signer) });
}

/** Three of four replicas have reached this. */
function summaries(reached: readonly number[]): Summaries {
  const found = new Summaries(FaultModel.byzantine(4));
  for (const signer of [2, 0, 1]) found.add(summary(signer, reached));
  return found;
}

test("prime.md 4: the newest summary of each replica counts, and an old one that comes late does not", () => {
  const found = summaries([2, 0, 0, 0]);
  expect(found.add(summary(1, [1, 0, 0, 0]))).toBe(false);
  expect(found.add(summary(1, [3, 0, 0, 0]))).toBe(true);
  expect(found.rows.map(({ signer, reached }) => [signer, reached[0]])).toEqual([
    [0, 2],
    [1, 3],
    [2, 2],
  ]);
});

test("prime.md 8: who has lost its memory may say less of some and more of others", () => {
  const found = summaries([2, 5, 0, 0]);
  expect(found.add(summary(1, [3, 1, 0, 0]))).toBe(true);
  expect(found.add(summary(1, [3, 1, 0, 0], 99))).toBe(true);
});

test("prime.md 5: the primary proposes when summaries make something eligible, and once", () => {
  const found = summaries([2, 0, 0, 0]);
  expect(found.isAhead).toBe(true);
  expect(found.eligible).toEqual([2, 0, 0, 0]);
  found.onProposed(found.eligible);
  expect(found.isAhead).toBe(false);
  found.add(summary(3, [2, 0, 0, 0]));
  expect(found.isAhead).toBe(false);
});

test("prime.md 5: what was proposed in a view that has ended, and is not decided, is to be proposed again", () => {
  const found = summaries([2, 0, 0, 0]);
  found.onProposed([2, 0, 0, 0]);
  found.restart([1, 0, 0, 0]);
  expect(found.isAhead).toBe(true);
});
