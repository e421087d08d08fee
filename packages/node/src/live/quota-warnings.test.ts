import type { QuotaStatus } from "@destiny/core/replica/state/quota/quota-status";
import { expect, test } from "vitest";
import type { StatusReport } from "../observability/status-report.ts";
import { quotaWarningsOf } from "./quota-warnings.ts";

function warningsOf(given: Partial<QuotaStatus>): string[] {
  const quota = { bytes: 55, quotaBytes: 100, diskRoomBytes: null, shares: [], refused: 0, ...given };
  return quotaWarningsOf([{ executed: 1, quota } as unknown as StatusReport]);
}

test("operators are warned before the reserve or the limit of a plain state refuses a write", () => {
  expect(warningsOf({ plain: { bytes: 55, limitBytes: 70 } })).toEqual([]);
  expect(warningsOf({ plain: { bytes: 55, limitBytes: 64 } })).toEqual([
    expect.stringMatching(/plain state takes 85% of its limit.*into collections/),
  ]);
  expect(warningsOf({ reserve: { of: "quota", bytes: 50, takenBytes: 5, parties: [] } })).toEqual([
    expect.stringMatching(/takes 55% of its quota.*organisation's part.*destiny quota/),
  ]);
});
