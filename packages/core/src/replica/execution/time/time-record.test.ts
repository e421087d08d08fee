import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { fromHex } from "../../../wire/hex.ts";
import { DeferredRequests } from "./deferred-requests.ts";
import { ElapsedTime } from "./elapsed-time.ts";
import { LeaseTime } from "./lease-time.ts";
import { QueueBudgets } from "./queue-budgets.ts";
import { ScheduleOrder } from "./schedule-order.ts";
import { decodeTime, encodeTime, type TimeParts } from "./time-record.ts";

/** Destiny 0.9.0 wrote each after one agreement on 50,000, with a deferred request and a reading of the next round. */
const RECORDS: Record<string, string> = JSON.parse(
  readFileSync(new URL("short-records.json", import.meta.url), "utf8"),
);

function read(record: Uint8Array, isStore: boolean) {
  const parts: TimeParts = {
    readings: new Map(),
    timestamps: new Map(),
    deferred: new DeferredRequests((bytes) => hash("sha256", bytes, "binary"), 16),
    elapsed: new ElapsedTime(1_000),
    leaseTime: isStore ? new LeaseTime(1_000) : undefined,
    budgets: isStore ? undefined : new QueueBudgets(new ScheduleOrder()),
  };
  return { parts, counters: decodeTime(record, parts) };
}

test.each(Object.entries(RECORDS))("the short record of a %s is read, and written in full", (name, hex) => {
  const isStore = name.startsWith("store");
  const short = read(fromHex(hex), isStore);
  const full = encodeTime(short.counters, short.parts);
  expect(full.length).toBeGreaterThan(hex.length / 2);
  for (const { counters, parts } of [short, read(full, isStore)]) {
    expect(counters).toMatchObject({ now: 50_000, round: 4, agreedRound: 2, lastNumber: Number(isStore) });
    expect([...parts.readings]).toEqual([[1, { clock: 51_000, offset: 0 }]]);
    expect([...parts.deferred.all()]).toMatchObject([{ request: { timestamp: 2 }, needsTime: true }]);
    expect(parts.leaseTime?.now).toBe(isStore ? 50_000 : undefined);
  }
});
