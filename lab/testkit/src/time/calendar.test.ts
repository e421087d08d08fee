import { present } from "@destiny/core/kernel/invariant";
import { Calendar } from "@destiny/core/replica/execution/time/calendar";
import { DAY, HOUR, MINUTE, matchAfter, parseCron } from "@destiny/core/service/interface/cron";
import { readTimeZones } from "@destiny/runtime/determinism/portable/time-zones";
import { expect, test } from "vitest";

const zoneOf = (name: string) => present(readTimeZones()(name), "a time zone");

/** The times after `start` and up to `end`. */
function timesIn(calendar: Calendar, start: number, end: number): number[] {
  const times = [];
  for (let time = calendar.after(start); time <= end; time = calendar.after(time)) times.push(time);
  return times;
}

function inBerlin(expression: string, start: string, end: string): string[] {
  const calendar = new Calendar(expression, zoneOf("Europe/Berlin"));
  return timesIn(calendar, Date.parse(start), Date.parse(end)).map((time) =>
    new Date(time).toISOString().slice(8, 16),
  );
}

test("a time that summer time skips runs an hour later, and once", () => {
  const days = ["2027-03-27T00:00Z", "2027-03-29T12:00Z"] as const;
  expect(inBerlin("30 2 * * *", ...days)).toEqual(["27T01:30", "28T01:30", "29T00:30"]);
  expect(inBerlin("30 2,3 28 * *", ...days)).toEqual(["28T01:30"]);
});

test("a time that the end of summer time repeats runs the first time only", () => {
  expect(inBerlin("30 2 * * *", "2027-10-30T00:00Z", "2027-11-01T12:00Z")).toEqual([
    "30T00:30",
    "31T00:30",
    "01T01:30",
  ]);
});

test.each(["2027-03-28", "2027-10-31"])("an expression for every hour keeps its distance on %s", (day) => {
  const start = Date.parse(day) - HOUR;
  const times = timesIn(new Calendar("*/30 * * * *", zoneOf("Europe/Berlin")), start, start + 5 * HOUR);
  expect(times).toEqual(Array.from({ length: 10 }, (_, index) => start + (index + 1) * 30 * MINUTE));
});

// These changes are by an hour, by half an hour, at midnight, and by a whole day.
test.each([
  ["Europe/Berlin", "2027-01-01"],
  ["America/New_York", "2027-07-01"],
  ["Australia/Lord_Howe", "2027-01-01"],
  ["Australia/Lord_Howe", "2027-07-01"],
  ["America/Santiago", "2027-01-01"],
  ["America/Santiago", "2027-07-01"],
  ["Pacific/Apia", "2011-12-01"],
])("around the change of %s after %s, the times are those that watching the clock finds", (name, before) => {
  const zone = zoneOf(name);
  const change = present(zone.changeAfter(Date.parse(before)), "a change");
  const [start, end] = [change - 2 * DAY, change + 2 * DAY];
  const shift = zone.offsetAt(change) - zone.offsetAt(change - 1);
  for (const expression of ["15,45 0-3,23 * * *", "0 0 * * *", "*/15 * * * *", "45 * * * SUN"]) {
    const cron = parseCron(expression);
    const matches = (local: number): boolean => matchAfter(cron, local - 1) === local;
    const watched = [];
    for (let time = start + 15 * MINUTE; time <= end; time += 15 * MINUTE) {
      const local = time + zone.offsetAt(time);
      const isAfterChange = cron.hours.length < 24 && time >= change && time < change + Math.abs(shift);
      if (isAfterChange ? shift > 0 && (matches(local) || matches(local - shift)) : matches(local))
        watched.push(time);
    }
    expect(timesIn(new Calendar(expression, zone), start, end), expression).toEqual(watched);
  }
});
