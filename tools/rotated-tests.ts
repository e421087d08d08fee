import { spawnSync } from "node:child_process";

/**
 * Test files of which CI runs one group for each commit, to stay within 15 minutes. They repeat what the campaigns
 * and the unit tests check at every commit, or test tools, pages and examples that no replica needs. Outside CI, and in a full run, all of them run.
 */
const GROUPS: readonly (readonly string[])[] = [
  [
    "packages/testkit/src/faults/state-transfer.test.ts",
    "packages/testkit/src/agreement/*-campaign.test.ts",
    "packages/check/src/byzantine-clients/*.test.ts",
    "tests/long/viewer.test.ts",
    "tests/disagreement.test.ts",
  ],
  [
    "packages/check/src/campaign/{once-found,campaign,record-plan}.test.ts",
    "packages/check/src/{byzantine/catalogue,faults/memory-faults,run/retention}.test.ts",
    "tests/long/{live-page,measure}.test.ts",
    "tests/{compact,endless-function}.test.ts",
  ],
  [
    "packages/experiments/src/{run,calibrate,experiments}/*.test.ts",
    "tests/long/{browser,proxy}.test.ts",
    "tests/{experiments,misconfiguration}.test.ts",
  ],
  ["tests/long/{auction,damaged-store,hostile-peer}.test.ts"],
];

/** The patterns of the test files that this run leaves out. */
export function filesOfOtherCommits(): string[] {
  if (process.env["CI"] === undefined || process.env["DESTINY_FULL_TESTS"] !== undefined) return [];
  const hash = spawnSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" }).stdout ?? "";
  // Other digits of the hash choose the protocol and the samples (packages/testkit/src/test-scope.ts).
  const turn = (Number.parseInt(hash.slice(8, 16), 16) || 0) % GROUPS.length;
  return GROUPS.filter((_, index) => index !== turn).flat();
}
