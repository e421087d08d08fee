import { expect, test } from "vitest";
import { LongRun } from "./long-run.ts";
import { COLLECTIONS, PLAIN, STORE } from "./workloads.ts";

// Releases have computed these digests, one for each feature level in turn: 0.5.0 up to level 5, and 0.6.0 at level 6.
// A change of the replica that changes one needs a new feature level. After a change of the runs, record them
// with those versions again.
test.each([
  {
    name: "the store",
    workload: STORE,
    digests: { 3: "58fe4ce6a06138ea", 4: "1b91fce16c303aeb", 5: "28a0d5e1bd83e135", 6: "d8f83acdf0fae3a5" },
  },
  { name: "collections at level 4", workload: COLLECTIONS, digests: { 4: "8cd176fd1d61f043" } },
  { name: "collections at level 5", workload: COLLECTIONS, digests: { 5: "b389d6a0cf6e5a9b" } },
  { name: "collections at level 6", workload: COLLECTIONS, digests: { 6: "3605fac05a08c0cb" } },
  {
    name: "a plain state",
    workload: PLAIN,
    digests: { 3: "6b1927d3805f6c68", 4: "cb4a0c729389da83", 5: "e1d2a1e9e56eeb83", 6: "e4fdec84b6ade3fe" },
  },
])(
  "a long run of $name has the states and results of the released versions",
  ({ workload, digests }) => {
    const run = new LongRun(workload, 1);
    for (const [level, digest] of Object.entries(digests))
      expect(run.epoch(Number(level)), `level ${level}`).toBe(digest);
  },
  60_000,
);
