import { expect, test } from "vitest";
import { retentionWarnings } from "./retention-warnings.ts";

test.each([
  [{ retention: { audit: 0 } }, /the audit log\. Commands succeed without a record/],
  [{ retention: { audit: 2 ** 20 } }, /the audit log beyond 1.* MiB$/],
  [{ retention: { events: 0 } }, /New events are lost too/],
  [{ retention: { eventsAfter: 12 } }, /the events up to number 12\./],
  [{ historyBytesKept: 1 }, /watches fail/],
])("approvers are warned of %j, but not when it stays or ends", (lowered, warning) => {
  expect(retentionWarnings({}, lowered)).toEqual([expect.stringMatching(warning)]);
  expect([...retentionWarnings(lowered, lowered), ...retentionWarnings(lowered, {})]).toEqual([]);
});

test("a lower quota says that it deletes events", () => {
  const before = { featureLevel: 10 };
  expect(retentionWarnings(before, { ...before, quotaBytes: 2_097_152 }).join()).toContain(
    "of events are deleted",
  );
});
