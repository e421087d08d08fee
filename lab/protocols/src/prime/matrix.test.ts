import { FaultModel } from "@destiny/core/kernel/fault-model";
import { noop } from "@destiny/core/wire/peers/batch";
import { Value } from "@destiny/core/wire/value";
import { bytes, hash } from "@destiny/testkit/wire/vectors";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { eligibleBy, Lead } from "./eligibility.ts";
import { encodeMatrix, matrixOf } from "./matrix.ts";
import { PrimeSummary } from "./messages.ts";

const faults = FaultModel.byzantine(4);

function row(signer: number, reached: readonly number[], start = 1): PrimeSummary {
  return new PrimeSummary({ signer, start, reached, signature: bytes(3, signer) });
}

/** The same bytes, as somebody reads them who has not made them. */
function received(value: Value): Value {
  return Value.of(value.bytes.slice(), hash);
}

test("prime.md 5: a batch is eligible when a quorum of summaries has reached it", () => {
  const rows = [row(0, [9, 1, 0, 0]), row(1, [7, 2, 0, 0]), row(2, [8, 3, 5, 0])];
  expect(eligibleBy(rows, faults)).toEqual([7, 1, 0, 0]);
  expect(eligibleBy([...rows, row(3, [0, 4, 6, 2])], faults)).toEqual([7, 2, 0, 0]);
  expect(eligibleBy(rows.slice(1), faults)).toEqual([0, 0, 0, 0]);
});

test("prime.md 8: a coordinator says itself where its numbers start", () => {
  expect(eligibleBy([row(2, [0, 0, 0, 0], 100)], faults)).toEqual([0, 0, 99, 0]);
});

test("prime.md 5: summaries are ahead if they make anything eligible, and not if they repeat what is", () => {
  const rows = [row(0, [3, 0, 0, 0]), row(1, [3, 0, 0, 0]), row(2, [2, 0, 0, 9])];
  expect(new Lead(rows, [1, 0, 0, 0], faults).isAhead).toBe(true);
  expect(new Lead(rows, [2, 0, 0, 0], faults).isAhead).toBe(false);
  expect(new Lead([row(1, [0, 0, 0, 0], 5)], [0, 0, 0, 0], faults).isAhead).toBe(true);
  expect(new Lead([row(1, [0, 0, 0, 0], 5)], [0, 4, 0, 0], faults).isAhead).toBe(false);
});

test("prime.md 5: a signer's new summary counts in place of its previous one", () => {
  const previous = row(0, [3, 0, 0, 0]);
  const other = row(1, [3, 0, 0, 0]);
  const lead = new Lead([previous, other], [2, 0, 0, 0], faults);
  lead.replace(previous, row(0, [4, 0, 0, 0]));
  expect(lead.isAhead).toBe(false);
  lead.replace(undefined, row(2, [3, 0, 0, 0]));
  expect(lead.isAhead).toBe(true);
});

test("a matrix is read as it was written", () => {
  const rows = [row(0, [1000, 0, 2, 254]), row(2, [0, 2 ** 48 - 1, 2, 0], 77), row(3, [745, 1, 2, 255])];
  const value = encodeMatrix(rows, faults, hash);
  expect(matrixOf(received(value), faults)?.rows).toEqual(rows);
  expect(matrixOf(received(encodeMatrix([], faults, hash)), faults)?.rows).toEqual([]);
});

test("the no-op makes nothing eligible", () => {
  expect(matrixOf(noop(hash), faults)?.eligible).toEqual([0, 0, 0, 0]);
});

test("rows out of their order, of replicas that do not exist, and other bytes are no matrix", () => {
  const some = [row(1, [1, 1, 1, 1]), row(0, [1, 1, 1, 1])];
  expect(matrixOf(received(encodeMatrix(some, faults, hash)), faults)).toBeNull();
  const twice = [row(1, [1, 1, 1, 1]), row(1, [2, 1, 1, 1])];
  expect(matrixOf(received(encodeMatrix(twice, faults, hash)), faults)).toBeNull();
  expect(matrixOf(received(encodeMatrix([row(4, [1, 1, 1, 1])], faults, hash)), faults)).toBeNull();
  const { bytes: whole } = encodeMatrix([row(0, [1, 1, 1, 1])], faults, hash);
  for (let length = 1; length < whole.length; length += 1) {
    expect(matrixOf(Value.of(whole.slice(0, length), hash), faults)).toBeNull();
  }
});

test("a matrix of the largest cluster fits into a value", () => {
  const largest = FaultModel.byzantine(1024);
  const reached = Array.from({ length: 1024 }, (_, coordinator) => coordinator);
  const signature = bytes(80, 0);
  const rows = reached.map((signer) => new PrimeSummary({ signer, start: 1, reached, signature }));
  expect(encodeMatrix(rows, largest, hash).bytes.length).toBeLessThan(2_097_152);
});

test("prime.md 5: eligibility agrees with sorting each column, also after summaries are replaced", async () => {
  const ten = FaultModel.byzantine(10);
  const numbers = fc.array(fc.nat(5), { minLength: 10, maxLength: 10 });
  const summaries = fc.array(fc.tuple(fc.nat(9), numbers), { maxLength: 40, size: "max" });
  const property = fc.property(summaries, numbers, (sent, proposed) => {
    const newest = new Map<number, PrimeSummary>();
    const lead = new Lead([], proposed, ten);
    for (const [signer, reached] of sent) {
      const summary = row(signer, reached);
      lead.replace(newest.get(signer), summary);
      newest.set(signer, summary);
    }
    const rows = [...newest.values()];
    const column = (of: number): number[] => rows.map(({ reached }) => reached[of] ?? 0);
    const sorted = proposed.map((_, of) => column(of).sort((a, b) => b - a)[ten.quorum - 1] ?? 0);
    expect(eligibleBy(rows, ten)).toEqual(sorted);
    expect(lead.isAhead).toBe(sorted.some((number, of) => number > (proposed[of] ?? 0)));
  });
  await fc.assert(property);
});

test("numbers that make every pivot bad give the same eligibility", () => {
  const large = FaultModel.byzantine(100);
  // The first pivot is the number of the quorum-th row, and each further pivot that of the next row from the top.
  const numberOf = (signer: number): number => (signer === large.quorum - 1 ? 2_000 : 1_000 - signer);
  const rows = Array.from({ length: large.n }, (_, signer) => row(signer, [numberOf(signer)]));
  expect(eligibleBy(rows, large)[0]).toBe(1_000 - (large.quorum - 2));
});
