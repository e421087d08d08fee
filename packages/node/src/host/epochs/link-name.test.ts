import { expect, test } from "vitest";
import { clusterOf, type Genesis } from "../../genesis/genesis.ts";
import { linkNameOf } from "./guests.ts";

const genesis = { identity: "ab".repeat(32) } as Genesis;

test("each epoch has a name of its own in the hello, and the first has the cluster's identity", () => {
  const names = [genesis, { ...genesis, epoch: 1 }, { ...genesis, epoch: 2 }].map(linkNameOf);
  expect(new Set(names).size).toBe(3);
  expect(names[0]).toBe(clusterOf(genesis));
});
