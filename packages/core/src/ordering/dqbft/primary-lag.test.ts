import { expect, test } from "vitest";
import { PrimaryLag } from "./primary-lag.ts";

test.each([
  { name: "is behind by half a period", behind: 50, slowAt: [], first: -1 },
  { name: "is behind by two periods", behind: 200, slowAt: [], first: 3 },
  { name: "is behind by four periods on full links", behind: 400, slowAt: [], areFull: true, first: -1 },
  { name: "is behind by seven periods on full links", behind: 700, slowAt: [], areFull: true, first: 8 },
  { name: "is behind by four batches", behind: 800, slowAt: [], batchSeconds: 2, first: -1 },
  { name: "is behind by seven batches", behind: 1_400, slowAt: [], batchSeconds: 2, first: 14 },
  { name: "has a slow link now and then", behind: 0, slowAt: [0, 3, 7], first: -1 },
  { name: "has a slow link most of the time", behind: 0, slowAt: [0, 1, 3, 4], first: 4 },
])(
  "an O-primary that $name gets its first complaint at report $first",
  ({ behind, slowAt, areFull = false, batchSeconds = 1, first }) => {
    const lag = new PrimaryLag();

    const complaints = Array.from({ length: 16 }, (_, report) => {
      const due = 2_000 + 100 * report;
      return lag.onReport(due - behind, due, new Set<number>(slowAt).has(report), {
        isQueueing: areFull,
        batchSeconds,
      });
    });

    expect(complaints.indexOf(true)).toBe(first);
  },
);
