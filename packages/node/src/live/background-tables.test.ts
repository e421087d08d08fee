import type { BackgroundStatus } from "@destiny/core/replica/wiring/background-status";
import { expect, test } from "vitest";
import type { StatusReport } from "../observability/status-report.ts";
import { backgroundRemarksOf, failureRemarksOf } from "./background-remarks.ts";
import { backgroundTablesOf } from "./background-tables.ts";

const reportOf = (executed: number, background: Partial<BackgroundStatus>) =>
  ({
    executed,
    background: {
      failureCount: 0,
      failures: [],
      backlogs: [],
      held: { count: 0, names: [] },
      recurring: [],
      jobs: [],
      ...background,
    },
  }) as unknown as StatusReport;

test("the replica that has executed most says which failures wait, in text that cannot control a terminal", () => {
  const failures = [
    { kind: "job", name: "interest", count: 100_000 },
    { kind: "recurring", name: "net\u001b[2J", count: 1 },
  ] as const;
  const failed = reportOf(2, { failureCount: 100_001, failures });
  expect(failureRemarksOf([reportOf(1, {}), failed, { executed: 3 } as StatusReport])).toEqual([
    "100,001 failures wait to be repeated or dismissed: the job interest (100,000), the recurring command net [2J (1). See destiny failures.",
  ]);
  expect(failureRemarksOf([failed, reportOf(3, {})])).toEqual([]);
});

test("a backlog has a row, and its organisation a remark if the backlog is nearly full or held", () => {
  const oldestAt = Date.parse("2027-01-01T01:00Z");
  const usual = {
    organisation: "acme",
    channel: "erp",
    count: 1_200,
    bytes: 9,
    oldestAt,
    fill: 0.012,
    isHeld: false,
  };
  const reports = [reportOf(1, { backlogs: [usual] })];
  expect(backgroundTablesOf(reports)).toMatchObject([
    { rows: [["acme", "erp", "1,200", "2027-01-01 01:00 UTC", "1%"]] },
  ]);
  expect(backgroundRemarksOf(reports)).toEqual([]);
  const backlogs = ["erp", "mail"].map((channel) => ({ ...usual, channel, fill: 0.9, isHeld: true }));
  expect(backgroundRemarksOf([reportOf(1, { backlogs })])).toEqual([
    expect.stringContaining("messages to acme wait until it runs destiny messages confirm"),
    expect.stringContaining("messages to acme is at 90% of its limit"),
  ]);
});

test("a recurring command has its next time and its last result, and a remark while it is held", () => {
  const last = { at: Date.parse("2027-01-01T01:00Z"), hasFailed: true };
  const net = {
    name: "net",
    cron: "0 2 1 * *",
    timeZone: "CET",
    next: Date.parse("2027-02-01T01:00Z"),
    isHeld: true,
    last,
  };
  const reports = [reportOf(1, { recurring: [net], held: { count: 1, names: ["net"] } })];
  expect(backgroundTablesOf(reports)).toMatchObject([
    { rows: [["net", "0 2 1 * *", "CET", "2027-02-01 01:00 UTC (held)", "2027-01-01 01:00 UTC", "failed"]] },
  ]);
  expect(backgroundRemarksOf(reports)).toEqual([
    expect.stringContaining("1 due command is held and tried again (net)"),
  ]);
  expect(backgroundTablesOf([reportOf(1, {})])).toEqual([]);
});

test("a job has its counts, and a remark while it waits for somebody", () => {
  const job = { name: "interest", status: "running", total: 100_000, visited: 2_500, failed: 1 } as const;
  const waits = [null, "events", "quota"] as const;
  const reports = [
    reportOf(1, { jobs: waits.map((waitsFor, at) => ({ ...job, id: `job-${at}`, waitsFor })) }),
  ];
  expect(backgroundTablesOf(reports)[0]?.rows).toMatchObject({
    0: ["interest", "job-0", "running", "2,500", "1", "100,000"],
    2: { 2: "waits for room in the state" },
  });
  expect(backgroundRemarksOf(reports)).toEqual(["The job interest (job-2) waits for room in the state."]);
});
