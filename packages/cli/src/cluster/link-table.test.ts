import type { LinkReport } from "@destiny/node/observability/link-report";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { expect, test } from "vitest";
import { linkTable } from "./link-table.ts";

const IDLE: LinkReport = { roundTripMillis: 0.42, bytesPerSecond: 0, queuedBytes: 0, queueMillis: 0 };
const FULL: LinkReport = {
  roundTripMillis: 80,
  bytesPerSecond: 1_250_000,
  queuedBytes: 2_048,
  queueMillis: 1_500,
};

/** The lines for member 3, whose peers are the members 5 and 8. */
function linesOf(limit: StatusReport["limit"], links: (LinkReport | null)[], showsPairs = false): string[] {
  const peers = links.map((link, index) => ({ replica: index + 1, link, linked: link !== null }));
  const status = { replica: 0, member: 3, epoch: { members: [3, 5, 8] }, limit, peers };
  return linkTable([status as unknown as StatusReport], showsPairs)
    .replaceAll(/ +/g, " ")
    .split("\n")
    .slice(2)
    .map((line) => line.trim());
}

test("a replica's line sums its links, and full links are named as the limit", () => {
  expect(linesOf("links", [FULL, FULL])).toEqual([
    "from 3 to all 80 ms 20 Mbit/s 4 KiB, 1500 ms",
    "Links limit the throughput at replica 3, which sends 20 Mbit/s.",
  ]);
});

test("the table of pairs names peers by member number, and shows a link that is down", () => {
  expect(linesOf(null, [IDLE, null], true)).toEqual([
    "from 3 to 5 0.4 ms 0 Mbit/s empty",
    "from 3 to 8 down - -",
    "No link and no processor is at its limit.",
  ]);
});

test("a busy processor and one slow receiver are both named", () => {
  expect(linesOf("processor", [IDLE, FULL]).slice(1)).toEqual([
    "The processor limits the throughput at replica 3.",
    "Replica 8 receives values more slowly than the others.",
  ]);
});

test("replicas that have stopped have no table", () => {
  expect(linesOf(undefined, [null, null])).toEqual([]);
});
