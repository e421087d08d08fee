import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { readTimeZones } from "./time-zones.ts";

const find = readTimeZones();
const berlin = find("Europe/Berlin")!;
const HOUR = 3_600_000;
const at = (text: string): number => Date.parse(`${text}Z`);

// Other rules change results. They need a new level, and versions of the level before must keep these.
test("the rules of each feature level never change", () => {
  const table = gunzipSync(readFileSync(new URL("../../../dist/realm/time-zones.json.gz", import.meta.url)));
  expect({ [NEWEST_FEATURE_LEVEL]: [JSON.parse(String(table)).version, hash("sha256", table)] }).toEqual({
    10: ["2026f", "74935248ca74e83eae05c7f005a151195758c16954ef2278d199bfdc8b7c9f7b"],
  });
});

test("a local time has no instant in a skipped hour, and two in a repeated one", () => {
  expect(berlin.instantsOf(at("2027-03-28T01:59"))).toEqual([at("2027-03-28T00:59")]);
  expect(berlin.instantsOf(at("2027-03-28T02:00"))).toEqual([]);
  expect(berlin.instantsOf(at("2027-03-28T03:00"))).toEqual([at("2027-03-28T01:00")]);
  expect(berlin.instantsOf(at("2027-10-31T02:30"))).toEqual([at("2027-10-31T00:30"), at("2027-10-31T01:30")]);
  expect(find("Pacific/Apia")!.instantsOf(at("2011-12-30T12:00"))).toEqual([]);
});

test("a change has the new offset, and is neither before nor after itself", () => {
  const change = at("2027-03-28T01:00");
  expect([berlin.offsetAt(change - 1), berlin.offsetAt(change)]).toEqual([HOUR, 2 * HOUR]);
  expect([berlin.changeAfter(change - 1), berlin.changeBefore(change + 1)]).toEqual([change, change]);
  expect(berlin.changeAfter(change)).toBe(at("2027-10-31T01:00"));
  expect(berlin.changeBefore(change)).toBe(at("2026-10-25T01:00"));
});

test("summer time goes on after the end of the table, but only where it has not ended", () => {
  expect(berlin.changeAfter(at("9999-01-01T00:00"))).toBe(at("9999-03-28T01:00"));
  expect(berlin.offsetAt(at("9999-07-01T00:00"))).toBe(2 * HOUR);
  const tokyo = find("Asia/Tokyo")!;
  expect(tokyo.changeBefore(at("9999-01-01T00:00"))).toBe(at("1951-09-08T15:00"));
  expect(tokyo.changeAfter(at("1960-01-01T00:00"))).toBeUndefined();
});

test.each([
  ["europe/BERLIN", "Europe/Berlin"],
  ["Europe/Oslo", "Europe/Oslo"],
  ["Asia/Calcutta", "Asia/Kolkata"],
  ["Etc/GMT", "UTC"],
  ["Europe/Atlantis", undefined],
  ["constructor", undefined],
])("the zone %s is %s", (name, primaryName) => {
  expect(find(name)?.primaryName).toBe(primaryName);
});
