import { expect, test } from "vitest";
import { matchAfter, parseCron } from "./cron.ts";

function next(expression: string, after: string, count: number): string[] {
  const cron = parseCron(expression);
  let local = Date.parse(`${after}Z`);
  return Array.from({ length: count }, () => {
    local = matchAfter(cron, local);
    return new Date(local).toISOString().slice(0, 16);
  });
}

test.each([
  ["0 2 1 * *", "2027-01-01T02:00", ["2027-02-01T02:00", "2027-03-01T02:00"]],
  ["59 23 L * *", "2028-01-31T23:59", ["2028-02-29T23:59", "2028-03-31T23:59", "2028-04-30T23:59"]],
  ["0 0 15,l feb *", "2100-01-01T00:00", ["2100-02-15T00:00", "2100-02-28T00:00"]],
  ["0 0 29 2 *", "2096-03-01T00:00", ["2104-02-29T00:00"]],
  ["0 0 31 * *", "2027-01-31T00:00", ["2027-03-31T00:00", "2027-05-31T00:00"]],
  ["*/20 9-17/8 * * *", "2027-01-10T09:39:59", ["2027-01-10T09:40", "2027-01-10T17:00"]],
  ["0 9 * * sat-sun", "2027-01-09T09:00", ["2027-01-10T09:00", "2027-01-16T09:00"]],
  [" 30 8 * * MON-FRI ", "2027-01-08T08:30", ["2027-01-11T08:30", "2027-01-12T08:30"]],
  ["0 0 * * 6-7", "2027-01-06T00:00", ["2027-01-09T00:00", "2027-01-10T00:00", "2027-01-16T00:00"]],
  ["0 0 * * 0", "2027-01-06T00:00", ["2027-01-10T00:00"]],
])("%s after %s", (expression, after, expected) => {
  expect(next(expression, after, expected.length)).toEqual(expected);
});

test("the first and the last day of each month are right through a whole cycle of leap years", () => {
  const [first, last] = [parseCron("0 0 1 * *"), parseCron("0 0 L * *")];
  const wrong = Array.from({ length: 12 * 431 }, (_, month) => month).filter((month) => {
    const late = Date.UTC(1970, month, 26);
    const end = Date.UTC(1970, month + 1, 0);
    return matchAfter(last, late) !== end || matchAfter(first, late) !== Date.UTC(1970, month + 1, 1);
  });
  expect(wrong).toEqual([]);
});

test.each([
  ["0 0 2 1 * *", "it needs five fields (minute, hour, day of the month, month, day of the week), not 6"],
  ["@daily", "it needs five fields"],
  ["60 * * * *", "the minute must be from 0 to 59, not 60"],
  ["0 L * * *", "the hour must be from 0 to 23, not L"],
  ["0 0 0 * *", "the day of the month must be from 1 to 31, not 0"],
  ["0 0 1 JANUARY *", "the month must be from 1 to 12 or from JAN to DEC, not JANUARY"],
  ["0 22-2 * * *", 'the hour "22-2" ends before it begins'],
  ["*/0 * * * *", 'the minute "*/0" needs a step from 1 to 59'],
  ["*/90 * * * *", 'the minute "*/90" needs a step from 1 to 59'],
  ["5/15 * * * *", 'the minute "5/15" has none of the forms'],
  ["0,,5 * * * *", 'the minute "" has none of the forms'],
  ["0 0 1 * MON", "it restricts both the day of the month and the day of the week"],
  ["0 0 30,31 2 *", "none of its months has a day 30"],
  [`${"1,".repeat(100)}2 * * * *`, "at most 200 characters"],
])("%s is refused", (expression, cause) => {
  expect(() => parseCron(expression)).toThrow(cause);
});
