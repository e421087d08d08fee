/**
 * Test files that CI leaves out to stay within 15 minutes. They repeat what the campaigns and other tests check, or test tools and
 * examples that no replica needs. Outside CI, and in a full run, they run like all others.
 */
const FILES: readonly string[] = [
  "packages/testkit/src/faults/state-transfer.test.ts",
  "packages/testkit/src/agreement/*-campaign.test.ts",
  "packages/check/src/campaign/{campaign,record-plan}.test.ts",
  "packages/check/src/{byzantine/catalogue,faults/memory-faults,run/retention}.test.ts",
  "packages/experiments/src/{run,calibrate,experiments}/*.test.ts",
  "tests/long/{auction,damaged-store,measure,proxy,viewer}.test.ts",
  "tests/{compact,disagreement,endless-function,misconfiguration}.test.ts",
];

/** The patterns of the test files that this run leaves out. */
export function omittedFiles(): readonly string[] {
  return process.env["CI"] === undefined || process.env["DESTINY_FULL_TESTS"] !== undefined ? [] : FILES;
}
