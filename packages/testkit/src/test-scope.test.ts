import { CATALOGUE } from "@destiny/core/catalogue";
import { expect, test } from "vitest";
import { protocolsForCommit } from "./test-scope.ts";

const selections = Array.from({ length: 32 }, (_, i) => {
  const hash = i.toString(16).padStart(8, "0").padEnd(40, "f");
  return protocolsForCommit(hash).map(({ name }) => name);
});

test("every commit tests destiny, dqpbft and one other protocol", () => {
  for (const names of selections) {
    expect(names).toHaveLength(3);
    expect(names).toEqual(expect.arrayContaining(["destiny", "dqpbft"]));
  }
});

test("every protocol is tested by some commits", () => {
  expect(new Set(selections.flat())).toEqual(new Set(CATALOGUE.map(({ name }) => name)));
});
