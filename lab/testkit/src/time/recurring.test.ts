import { TIME_LIMITS } from "@destiny/core/replica/execution/time/limits";
import { backgroundStatusOf } from "@destiny/core/replica/wiring/background-status";
import { DAY, HOUR, MINUTE } from "@destiny/core/service/interface/cron";
import { FAILURE_LIMITS } from "@destiny/core/service/interface/failures";
import { SERVICE_CALLER } from "@destiny/core/wire/clients/service-caller";
import { toHex } from "@destiny/core/wire/hex";
import { expect, test } from "vitest";
import { lower, Office } from "./office.ts";

const MONTHLY = { cron: "0 2 1 * *", timeZone: "Europe/Berlin" };
const MINUTELY = { cron: "* * * * *", timeZone: "UTC" };
const FEBRUARY = Date.parse("2027-02-01T01:00Z");

/** An office on 10 January 2027 at 12:00 UTC, after its first round. */
function founded(tick = MONTHLY): Office {
  const office = new Office({ tick });
  office.pass(0);
  return office;
}

const statusOf = ({ stage }: Office) => backgroundStatusOf(stage.state).recurring;
const timesOf = ({ ticks }: Office): string[] =>
  ticks.map(({ at }) => new Date(at).toISOString().slice(5, 16));

test("a new cluster asks for the time, and then runs the command as the service itself", () => {
  const office = new Office({ tick: MONTHLY });
  const { rounds } = office.stage.state.executor;
  const reading = { clock: office.now, offset: 0 };
  expect(rounds.millisUntilWanted(reading)).toBe(0);
  office.pass(0);
  office.pass(0);
  expect(rounds.millisUntilWanted(reading)).toBe(FEBRUARY - office.now);
  expect(statusOf(office)).toEqual([{ name: "tick", ...MONTHLY, next: FEBRUARY, isHeld: false, last: null }]);

  const seen: unknown[] = [];
  office.onTick = ({ caller, user, scheduled }) => seen.push(caller, user, scheduled);
  office.pass(FEBRUARY - office.now - 1);
  expect(office.ticks).toEqual([]);
  office.pass(1);
  expect([office.ticks, seen]).toEqual([
    [{ at: FEBRUARY, previous: null }],
    [toHex(SERVICE_CALLER), undefined, true],
  ]);
  expect(statusOf(office)).toMatchObject([
    { next: FEBRUARY + 28 * DAY, last: { at: FEBRUARY, hasFailed: false } },
  ]);
});

test("no command can cancel the next run, and no upgrade waits for it", () => {
  const office = founded();
  expect(office.run("ann", ({ cancel }) => cancel({ id: "scheduled-1", anyCaller: true }))).toBe(false);
  expect([
    office.stage.state.time.scheduled,
    ...(office.stage.state.time.pendingCommands?.commands() ?? []),
  ]).toEqual([1]);
});

test("a failure does not end the series, and one administrator can repeat but not dismiss it", () => {
  const office = founded();
  office.isBroken = true;
  office.pass(25 * DAY);
  expect(statusOf(office)).toMatchObject([{ last: { at: FEBRUARY, hasFailed: true } }]);
  expect(office.run("ann", ({ failures }) => failures().failures)).toEqual([]);
  expect(office.ask("admin of bolt", { action: "list" })).toMatchObject({
    failures: [{ kind: "recurring", name: "tick", at: FEBRUARY, argument: { at: FEBRUARY, previous: null } }],
  });
  expect(office.ask("admin of bolt", { action: "dismiss" })).toMatchObject({ done: 0, waiting: 1 });

  office.isBroken = false;
  expect(office.ask("admin of acme", { action: "repeat" })).toMatchObject({ done: 1 });
  office.pass(10);
  expect(statusOf(office)).toMatchObject([{ last: { at: FEBRUARY, hasFailed: false } }]);
  office.pass(28 * DAY);
  expect(timesOf(office)).toEqual(["02-01T01:00", "03-01T01:00"]);
});

test("after an outage, each month is made up in order, before the next call", () => {
  const office = founded();
  office.now += 120 * DAY;
  expect(office.run("ann", () => timesOf(office))).toEqual([
    "02-01T01:00",
    "03-01T01:00",
    "04-01T00:00",
    "05-01T00:00",
  ]);
  expect(office.ticks[1]?.previous).toBe(FEBRUARY);
});

test("after an outage, a minutely command runs once for each day, and then at its usual times", () => {
  const office = founded(MINUTELY);
  office.pass(2 * DAY + 5 * HOUR + 30_000);
  office.pass(30_000);
  office.pass(MINUTE);
  expect(timesOf(office)).toEqual([
    "01-10T12:01",
    "01-11T12:01",
    "01-12T12:01",
    "01-12T17:01",
    "01-12T17:02",
  ]);
});

test("a long backlog loses no run, and holds up no call", () => {
  const office = founded({ cron: "0 * * * *", timeZone: "UTC" });
  office.now += 10 * DAY;
  expect(office.run("ann", () => office.ticks.length)).toBeLessThan(40);
  while (office.ticks.length < 240) office.pass(1);
  office.pass(1);
  expect(office.ticks.map(({ at }) => (at - Date.parse("2027-01-10T12:00Z")) / HOUR)).toEqual(
    Array.from({ length: 240 }, (_, index) => index + 1),
  );
});

test("a series with too many failures is held, and goes on by itself once it works", () => {
  lower(FAILURE_LIMITS, { ofSeriesMax: 10 });
  const office = founded(MINUTELY);
  office.isBroken = true;
  for (let minute = 0; minute < FAILURE_LIMITS.ofSeriesMax + 5; minute += 1) office.pass(MINUTE);
  const held = office.now - 4 * MINUTE;
  expect(office.commands.failures.size).toBe(FAILURE_LIMITS.ofSeriesMax);
  expect(statusOf(office)).toMatchObject([{ next: held, isHeld: true }]);
  expect(backgroundStatusOf(office.stage.state).held).toEqual({ count: 1, names: ["tick"] });
  office.isBroken = false;
  office.pass(MINUTE);
  expect(office.ticks).toMatchObject([{ at: held }]);
  expect(statusOf(office)).toMatchObject([{ next: office.now + MINUTE, isHeld: false }]);
});

test("a run cannot schedule beyond the service's share of the schedule", () => {
  lower(TIME_LIMITS, { scheduledMax: 3 });
  const office = founded(MINUTELY);
  office.onTick = ({ schedule }) => schedule(2e12, "work", "later");
  for (let minute = 0; minute < 5; minute += 1) office.pass(MINUTE);
  expect([office.ticks.length, office.commands.failures.size]).toEqual([3, 2]);
});

test("a restart changes nothing, and a restore makes up what the export lacks", () => {
  const office = founded();
  const restarted = new Office({ tick: MONTHLY, after: office });
  expect([restarted.commands.recurring.isOutdated, statusOf(restarted)]).toEqual([false, statusOf(office)]);
  const restoredAt = office.now + 60 * DAY;
  const restored = new Office({ tick: MONTHLY, after: restarted, epoch: { number: 1, restoredAt } });
  restored.pass(60 * DAY);
  expect(timesOf(restored)).toEqual(["02-01T01:00", "03-01T01:00"]);
});

test("a new version begins, changes and ends a series", () => {
  const first = new Office();
  first.pass(0);
  const second = new Office({ version: 2, tick: MONTHLY, after: first, epoch: { number: 1 } });
  second.pass(0);
  second.pass(25 * DAY);
  const tick = { cron: "0 0 15 * *", timeZone: "UTC" };
  const third = new Office({ version: 3, tick, after: second, epoch: { number: 2 } });
  third.pass(0);
  third.pass(30 * DAY);
  expect([timesOf(second), third.ticks]).toEqual([
    ["02-01T01:00"],
    [{ at: Date.parse("2027-02-15"), previous: FEBRUARY }],
  ]);

  // The batch's time makes the run due before a round has shown the new version's declarations.
  const fourth = new Office({ version: 4, after: third, epoch: { number: 3 } });
  fourth.now += 60 * DAY;
  fourth.run("ann", () => null);
  expect([fourth.ticks, statusOf(fourth), fourth.stage.state.time.scheduled]).toEqual([[], [], 0]);
});

test("a run that becomes due during an upgrade takes place, although the expression has changed", () => {
  const tick = { cron: "0 0 15 * *", timeZone: "UTC" };
  const office = new Office({ version: 2, tick, after: founded(), epoch: { number: 1 } });
  office.pass(40 * DAY);
  expect(timesOf(office)).toEqual(["02-01T01:00", "02-15T00:00"]);
});

test("no time has two runs, even if a restore has set the time back", () => {
  const ahead = founded();
  ahead.pass(25 * DAY);
  const restoredAt = ahead.now - 25 * DAY;
  const office = new Office({ version: 2, tick: MONTHLY, after: ahead, epoch: { number: 1, restoredAt } });
  office.pass(-25 * DAY);
  office.pass(60 * DAY);
  expect(timesOf(office)).toEqual(["03-01T01:00"]);
});
