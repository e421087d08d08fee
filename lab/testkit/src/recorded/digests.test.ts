import { expect, test } from "vitest";
import { LongRun } from "./long-run.ts";
import { ORDERED, STORE } from "./workloads.ts";

// Version 0.9.0 has computed these digests. A change of the replica that changes one needs a new feature level.
// After a change of the runs, record them with that version again.
test.each([
  { name: "the store", workload: STORE, digests: ["912f2673c51f205a", "88d7a7e4de4e2d56"] },
  { name: "collections in key order", workload: ORDERED, digests: ["5438d1b531c7f1a9", "26eac9156e57c8f0"] },
])("two epochs of $name at level 9 have the states and results of 0.9.0", ({ workload, digests }) => {
  const run = new LongRun(workload, 1);
  expect([run.epoch(9), run.epoch(9)]).toEqual(digests);
});
