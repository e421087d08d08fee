import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { TIME_LIMITS } from "./limits.ts";
import { Schedule } from "./schedule.ts";

const { scheduledMax, scheduledBytesMax } = TIME_LIMITS;

function mapEntries(): Entries {
  const map = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  return {
    get: (key) => map.get(key.join())?.value,
    put: (key, value) => map.set(key.join(), { key, value }).size > 0,
    delete: (key) => map.delete(key.join()),
    entries: () => [...map.values()].reverse(),
  };
}

const ANN = "a".repeat(32);
const EVE = "e".repeat(32);
const demand = (caller: string, count: number, bytes: number) => ({ caller, count, bytes });

test("a schedule that is read from its entries has the same order, and a command that runs makes room", () => {
  const entries = mapEntries();
  const first = new Schedule(entries);
  for (const [number, at] of [9, 3, 7, 3].entries())
    first.add({ at, caller: ANN, command: new Uint8Array(10) }, number);

  const loaded = new Schedule(entries);
  expect(Array.from({ length: 4 }, () => loaded.take().number)).toEqual([1, 3, 2, 0]);
  expect(loaded.refusal(demand(ANN, scheduledMax, scheduledBytesMax))).toBeNull();
  expect([...entries.entries()]).toEqual([]);
});

test("a client may hold as much as stays free, also after the schedule is read again", () => {
  const entries = mapEntries();
  const first = new Schedule(entries);
  for (const number of [1, 2, 3, 4]) first.add({ at: 1, caller: ANN, command: new Uint8Array(10) }, number);

  for (const schedule of [first, new Schedule(entries)]) {
    expect(schedule.refusal(demand(ANN, scheduledMax - 4, scheduledBytesMax - 40))).toBeNull();
    expect(schedule.refusal(demand(ANN, scheduledMax - 3, 0))).toContain(
      "its share of the scheduled commands, with 4 ",
    );
    expect(schedule.refusal(demand(ANN, 1, scheduledBytesMax - 39))).toContain("with 40 bytes");
    expect(schedule.refusal(demand(EVE, scheduledMax - 2, scheduledBytesMax - 20))).toBeNull();
    expect(schedule.refusal(demand(EVE, scheduledMax - 1, 0))).not.toBeNull();
  }
  first.take();
  expect(first.refusal(demand(ANN, scheduledMax - 3, scheduledBytesMax - 30))).toBeNull();
});

test("commands leave in order whichever others are removed, and a removed command leaves no entry and frees its room", async () => {
  const times = fc.array(fc.record({ at: fc.nat(20), isRemoved: fc.boolean() }), { size: "medium" });
  const check = fc.property(times, (commands) => {
    const entries = mapEntries();
    const schedule = new Schedule(entries);
    const numbered = commands.map((each, number) => ({ ...each, number }));
    for (const { at, number } of numbered)
      schedule.add({ at, caller: ANN, command: new Uint8Array(1) }, number);
    for (const { number } of numbered.filter((each) => each.isRemoved)) schedule.remove(number);
    for (const { number, isRemoved } of numbered) expect(schedule.find(number) === undefined).toBe(isRemoved);

    const kept = numbered.filter((each) => !each.isRemoved).sort((a, b) => a.at - b.at);
    expect(schedule.refusal(demand(ANN, scheduledMax - kept.length, 0))).toBeNull();
    expect(kept.map(() => schedule.take().number)).toEqual(kept.map((each) => each.number));
    expect([...entries.entries()]).toEqual([]);
  });
  await fc.assert(check);
});
