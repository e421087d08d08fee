import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../support/shell.ts";

/** A count may exceed its record by this factor. `npm run bench -- counts LOAD --top 30` shows where the calls are. */
const BUDGET = 1.15;

/** What one command costs: the calls and steps of one replica, and the messages and slots of the cluster. */
const RECORDS = {
  "put-1": { calls: 1_930, messages: 48, slots: 1, treeAccesses: 1.17, hashes: 2.75 },
  "put-64": { calls: 231, messages: 0.75, slots: 1 / 64, treeAccesses: 1.07, hashes: 1.27 },
  "users-put-32": { calls: 407, messages: 1.5, slots: 1 / 32, treeAccesses: 1.11, hashes: 2.14 },
  "pay-1": { calls: 4_600, messages: 55, slots: 1, runs: 1, treeAccesses: 4.42, hashes: 7.25 },
  "pay-64": { calls: 2_120, messages: 0.86, slots: 1 / 64, runs: 1, treeAccesses: 4.2, hashes: 3.09 },
  "users-pay-32": { calls: 2_300, messages: 1.72, slots: 1 / 32, runs: 1, treeAccesses: 4.22, hashes: 3.38 },
};

test("the work for a command stays within its budget", async () => {
  const program = ["--import", "./tools/typescript-sources.mjs", "tests/support/load/simulated-work.ts"];
  const counted = JSON.parse(await run(join(import.meta.dirname, "../.."), process.execPath, ...program));

  expect(Object.keys(counted)).toEqual(Object.keys(RECORDS));
  for (const [load, record] of Object.entries(RECORDS))
    for (const [count, recorded] of Object.entries(record)) {
      expect.soft(counted[load][count], `${load}: ${count}`).toBeLessThanOrEqual(BUDGET * recorded);
      // A renamed function would otherwise drop out of lab/benchmarks/counts/steps.ts unnoticed.
      expect.soft(counted[load][count], `${load}: ${count}`).toBeGreaterThan(0);
    }
});
