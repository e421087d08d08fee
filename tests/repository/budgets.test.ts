import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "../support/shell.ts";

/** A count may exceed its record by this factor. `npm run bench -- counts LOAD --top 30` shows where the calls are. */
const BUDGET = 1.15;

/** What one command costs: the calls and steps of one replica, and the messages and slots of the cluster. */
const RECORDS = {
  "put-1": { calls: 1_870, messages: 48, slots: 1, treeAccesses: 1, hashes: 7.75 },
  "put-64": { calls: 128, messages: 0.75, slots: 1 / 64, treeAccesses: 1, hashes: 2.81 },
  "users-put-32": { calls: 297, messages: 1.5, slots: 1 / 32, treeAccesses: 1, hashes: 4.14 },
  "pay-1": { calls: 5_080, messages: 55, slots: 1, runs: 1, treeAccesses: 8, hashes: 7.25 },
  "pay-64": { calls: 2_680, messages: 0.86, slots: 1 / 64, runs: 1, treeAccesses: 8.05, hashes: 3.24 },
  "users-pay-32": { calls: 2_840, messages: 1.72, slots: 1 / 32, runs: 1, treeAccesses: 8.05, hashes: 3.51 },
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
