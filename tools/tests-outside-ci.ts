/**
 * Test files that CI leaves out to stay within 15 minutes. They repeat what the campaigns and other tests check, or test tools and
 * examples that no replica needs. Outside CI, and in a full run, they run like all others. No test of state transfer or of
 * disagreement belongs here.
 */
const FILES: readonly string[] = [
  "packages/testkit/src/agreement/*-campaign.test.ts",
  "packages/check/src/{byzantine/catalogue,campaign/campaign,faults/memory-faults,run/retention}.test.ts",
  "packages/experiments/src/{run,calibrate,experiments}/*.test.ts",
  "tests/long/{auction,measure,proxy,viewer}.test.ts",
  "tests/{endless-function,misconfiguration}.test.ts",
  // The comment names the files that test the same feature with real processes in CI.
  "tests/edited-index.test.ts", // edited-service, watched-service
  "tests/examples.test.ts", // manual, founding
  "tests/follow.test.ts", // audit
  "tests/founding-version.test.ts", // guarded-changes
  "tests/raised-level.test.ts", // service-rules, erasure, shared-key
];

/** The patterns of the test files that this run leaves out. */
export function omittedFiles(): readonly string[] {
  return process.env["CI"] === undefined || process.env["DESTINY_FULL_TESTS"] !== undefined ? [] : FILES;
}
