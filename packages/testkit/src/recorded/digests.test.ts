import { expect, test } from "vitest";
import { LongRun } from "./long-run.ts";
import { COLLECTIONS, PLAIN, STORE } from "./workloads.ts";

// Version 0.5.0 has computed these digests, one for each feature level in turn. A change of the replica that
// changes one needs a new feature level. After a change of the runs, record them with that version again.
test.each([
  {
    name: "the store",
    workload: STORE,
    digests: { 3: "58fe4ce6a06138ea", 4: "1b91fce16c303aeb", 5: "28a0d5e1bd83e135" },
  },
  { name: "collections at level 4", workload: COLLECTIONS, digests: { 4: "8cd176fd1d61f043" } },
  { name: "collections at level 5", workload: COLLECTIONS, digests: { 5: "b389d6a0cf6e5a9b" } },
  {
    name: "a plain state",
    workload: PLAIN,
    digests: { 3: "6b1927d3805f6c68", 4: "cb4a0c729389da83", 5: "e1d2a1e9e56eeb83" },
  },
])(
  "a long run of $name has the states and results of version 0.5.0",
  ({ workload, digests }) => {
    const run = new LongRun(workload, 1);
    for (const [level, digest] of Object.entries(digests))
      expect(run.epoch(Number(level)), `level ${level}`).toBe(digest);
  },
  60_000,
);
