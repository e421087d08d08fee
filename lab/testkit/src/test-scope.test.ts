import { expect, test } from "vitest";
import { scopeOf, testSeeds, withScopeOfCi } from "./test-scope.ts";

const SOAK = { DESTINY_TEST_SEED: "700", DESTINY_TEST_PROTOCOL: "prime" };

test("CI covers the fixed seeds, destiny and dqpbft", () => {
  const scope = scopeOf(withScopeOfCi(SOAK));
  expect(testSeeds([3, 9], scope)).toEqual([3, 9]);
  expect(scope.protocols.map(({ name }) => name).toSorted()).toEqual(["destiny", "dqpbft"]);
});

test("the soak covers as many new seeds, and the protocol that it names", () => {
  const scope = scopeOf(SOAK);
  expect(testSeeds([3, 9], scope)).toEqual([700, 701]);
  expect(scope.protocols.map(({ name }) => name)).toEqual(["prime"]);
});

test.each([
  ["DESTINY_TEST_SEED", ""],
  ["DESTINY_TEST_SEED", "1.5"],
  ["DESTINY_TEST_PROTOCOL", "raft"],
])("%s=%j is refused", (variable, value) => {
  expect(() => scopeOf({ [variable]: value })).toThrow(`${variable} must`);
});
