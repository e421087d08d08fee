import { expect, test } from "vitest";
import type { Entries } from "../../state-tree/state-tree.ts";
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

test("a schedule that is read from its entries has the same order and the same room, and a command that runs makes room", () => {
  const entries = mapEntries();
  const first = new Schedule(entries);
  for (const [number, at] of [9, 3, 7, 3].entries())
    first.add({ at, caller: "c".repeat(32), command: new Uint8Array(10) }, number);

  for (const schedule of [first, new Schedule(entries)]) {
    expect(schedule.refusal(scheduledMax - 4, scheduledBytesMax - 40)).toBeNull();
    expect(schedule.refusal(scheduledMax - 3, 0)).toContain(`at most ${scheduledMax} commands`);
    expect(schedule.refusal(1, scheduledBytesMax - 39)).toContain(`at most ${scheduledBytesMax} bytes`);
  }
  const loaded = new Schedule(entries);
  expect(Array.from({ length: 4 }, () => loaded.take().number)).toEqual([1, 3, 2, 0]);
  expect(loaded.refusal(scheduledMax, scheduledBytesMax)).toBeNull();
  expect([...entries.entries()]).toEqual([]);
});
