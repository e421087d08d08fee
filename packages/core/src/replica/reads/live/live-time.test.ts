import { expect, test, vi } from "vitest";
import { FaultModel } from "../../../kernel/fault-model.ts";
import type { Delivery } from "../../../ordering/orderer.ts";
import { Request } from "../../../wire/clients/request.ts";
import { encodeBatch } from "../../../wire/peers/batch.ts";
import { batchReadingFields } from "../../../wire/peers/batch-reading.ts";
import type { AgreedTime } from "../../execution/time/agreed-time.ts";
import { LiveTime } from "./live-time.ts";

const BEGUN = 1_000_000;
const KEY = "k".repeat(32);
const hash = (): string => KEY;
const reading = batchReadingFields(KEY, { epoch: 0, clock: 0, elapsed: 0, subject: KEY });
const TICK = encodeBatch([Request.create(reading, hash, () => new Uint8Array(64))], hash, false);

/** Replica 1 of four, whose first watcher comes when the agreed time has this age. */
function watched(age: number) {
  const time = { now: BEGUN - age, toleranceMillis: 1_000, commands: { holdsTime: false } };
  let clock = BEGUN;
  /** The moments of the proposals, counted from the watcher's arrival. */
  const proposed: number[] = [];
  const onChanged = vi.fn();
  const context = { self: 1, faults: FaultModel.hybrid(4), hash, port: { setTimer: () => undefined } };
  const live = new LiveTime(context, time as AgreedTime, {
    clock: () => clock,
    ticks: { proposesTicks: true, proposeTick: () => void proposed.push(clock - BEGUN) },
    isWatched: () => true,
    onChanged,
  });
  live.onAsked(live.forRuns);
  const pass = (millis: number): void => {
    for (const end = clock + millis; clock < end;) {
      clock += 50;
      live.step();
    }
  };
  const executeTick = (coordinator: number, now = clock): void => {
    time.now = now;
    live.onExecuted({ coordinator, value: TICK } as Delivery);
  };
  return { live, time, proposed, onChanged, pass, executeTick };
}

test("runs wait for a tick if the time is old, and are left to reads if none comes", () => {
  const { live, proposed, onChanged, pass, executeTick } = watched(1_001);
  pass(2_950);
  expect([live.forRuns, proposed, onChanged.mock.calls.length]).toEqual(["awaited", [150, 1_150, 2_150], 0]);
  pass(50);
  expect([live.forRuns, onChanged.mock.calls.length]).toEqual(["stalled", 1]);
  executeTick(1);
  expect([live.forRuns, onChanged.mock.calls.length]).toEqual([BEGUN + 3_000, 2]);
});

test.each([
  { other: 0, expected: [150] },
  { other: 2, expected: [150, 1_150, 2_150] },
])("of two replicas that tick, the lower goes on, beside replica $other", ({ other, expected }) => {
  const { proposed, pass, executeTick } = watched(5_000);
  for (let second = 0; second < 3; second += 1) {
    pass(500);
    executeTick(other);
    executeTick(1);
    pass(500);
  }
  expect(proposed).toEqual(expected);
});

test("a proposer that moves the time by old readings does not put off the tick for long", () => {
  const { live, time, proposed, pass, executeTick } = watched(0);
  for (let step = 0; step < 10; step += 1) {
    pass(500);
    executeTick(0, time.now + 1);
  }
  expect([live.forRuns, proposed]).toEqual(["awaited", [4_650]]);
});

test("no run gets a time whose scheduled commands have not run", () => {
  const { live, time, onChanged, executeTick } = watched(0);
  time.commands.holdsTime = true;
  executeTick(0, BEGUN + 1);
  expect(live.forRuns).toBe("awaited");
  time.commands.holdsTime = false;
  executeTick(0, BEGUN + 1);
  expect([live.forRuns, onChanged.mock.calls.length]).toEqual([BEGUN + 1, 2]);
});

test("no tick is proposed while the agreed time is ahead of the clock", () => {
  const { proposed, pass } = watched(-10_000);
  pass(9_000);
  expect(proposed).toEqual([]);
});
