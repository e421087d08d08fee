import { expect, test } from "vitest";
import { FaultModel } from "../../kernel/fault-model.ts";
import { Confirmations } from "./confirmations.ts";

function confirmationsOf(faults: FaultModel, ...reported: number[]): Confirmations {
  const confirmations = new Confirmations(faults);
  for (const [index, executed] of reported.entries()) confirmations.onStatus(index + 1, executed);
  return confirmations;
}

test.each([
  { faults: FaultModel.byzantine(1), peers: 0 },
  { faults: FaultModel.byzantine(4), peers: 2 },
  { faults: FaultModel.byzantine(6), peers: 3 },
  { faults: FaultModel.hybrid(5), peers: 2 },
])("of $faults.n replicas, one needs $peers peers", ({ faults, peers }) => {
  const isConfirmedBy = (count: number): boolean =>
    confirmationsOf(faults, ...Array(count).fill(0)).confirms(0);
  expect([...Array(faults.n).keys()].findIndex(isConfirmedBy)).toBe(peers);
});

test("one peer that repeats its status is no quorum", () => {
  const confirmations = confirmationsOf(FaultModel.byzantine(4), 0);
  confirmations.renew();
  confirmations.onStatus(1, 0);
  expect(confirmations.confirms(0)).toBe(false);
});

test.each([0, 7, 2 ** 40])("a liar that reports slot %i does not change which slot is confirmed", (lie) => {
  const confirmations = confirmationsOf(FaultModel.byzantine(4), 7, 7, lie);
  expect([confirmations.confirms(6), confirmations.confirms(7)]).toEqual([false, true]);
});

test("a status confirms for four further periods, whatever later ones say", () => {
  const confirmations = confirmationsOf(FaultModel.hybrid(3), 7);
  const verdicts = Array.from({ length: 6 }, () => {
    confirmations.onStatus(1, 8);
    const verdict = confirmations.confirms(7);
    confirmations.renew();
    return verdict;
  });
  expect(verdicts).toEqual([true, true, true, true, true, false]);
  expect(confirmations.confirms(8)).toBe(true);
});
