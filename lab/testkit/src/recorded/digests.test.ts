import { expect, test } from "vitest";
import { LongRun } from "./long-run.ts";
import { COLLECTIONS, ORDERED, PLAIN, STORE } from "./workloads.ts";

// Releases have computed these digests, one for each feature level in turn: 0.5.0 up to level 5, and then 0.N.0 at level N.
// A change of the replica that changes one needs a new feature level. After a change of the runs, record them
// with those versions again.
test.each([
  {
    name: "the store",
    workload: STORE,
    digests: {
      3: "58fe4ce6a06138ea",
      4: "1b91fce16c303aeb",
      5: "28a0d5e1bd83e135",
      6: "d8f83acdf0fae3a5",
      7: "144039febbbb5e81",
      8: "954dff34b573af99",
    },
  },
  { name: "collections at level 4", workload: COLLECTIONS, digests: { 4: "8cd176fd1d61f043" } },
  { name: "collections at level 5", workload: COLLECTIONS, digests: { 5: "b389d6a0cf6e5a9b" } },
  { name: "collections at level 6", workload: COLLECTIONS, digests: { 6: "3605fac05a08c0cb" } },
  { name: "collections at level 7", workload: COLLECTIONS, digests: { 7: "c445c63106a43f64" } },
  { name: "collections at level 8", workload: COLLECTIONS, digests: { 8: "956f0597fb9ebb36" } },
  {
    name: "collections in key order",
    workload: ORDERED,
    digests: { 7: "9794bbdcd5ad87e7", 8: "afce3e827120367e" },
  },
  {
    name: "a plain state",
    workload: PLAIN,
    digests: {
      3: "6b1927d3805f6c68",
      4: "cb4a0c729389da83",
      5: "e1d2a1e9e56eeb83",
      6: "e4fdec84b6ade3fe",
      7: "dcab3d244581e922",
      8: "f833fa0db7b314e9",
    },
  },
])("a long run of $name has the states and results of the released versions", ({ workload, digests }) => {
  const run = new LongRun(workload, 1);
  for (const [level, digest] of Object.entries(digests))
    expect(run.epoch(Number(level)), `level ${level}`).toBe(digest);
});

test.each([
  { name: "the store", workload: STORE, digests: ["912f2673c51f205a", "88d7a7e4de4e2d56"] },
  { name: "collections in key order", workload: ORDERED, digests: ["5438d1b531c7f1a9", "26eac9156e57c8f0"] },
])("two epochs of $name at level 9 have the states and results of 0.9.0", ({ workload, digests }) => {
  const run = new LongRun(workload, 1);
  expect([run.epoch(9), run.epoch(9)]).toEqual(digests);
});
