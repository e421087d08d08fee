import { expect, test } from "vitest";
import { rulesOf } from "../../kernel/rules.ts";
import { newClusterParameters } from "../../parameters.ts";
import { AMPLE } from "../state/quota/disk-reports.ts";
import { CheckpointWork } from "./checkpoint-work.ts";

const MIB = 1_048_576;

function workOf(bytesMax?: number, featureLevel = 10, checkpointBytes = AMPLE): CheckpointWork {
  const disks = { hasDiskRefusal: false, account: { checkpointBytes } };
  return new CheckpointWork(bytesMax, disks, rulesOf({ featureLevel }));
}

/** How often `execute` runs until a checkpoint is due. */
function countUntilDue(work: CheckpointWork, stateMebibytes: number, execute: () => void): number {
  work.reset();
  work.noteState(stateMebibytes * MIB);
  let count = 0;
  for (; !work.isCheckpointDue; count += 1) execute();
  return count;
}

test("small commands count as 512 bytes each, and batches without commands by their size", () => {
  const work = workOf(2_000);

  work.add(30, 3, 0, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(464, 0, 0, 1);
  expect(work.isCheckpointDue).toBe(true);
});

test("a background step counts as 4 MiB, however small the entry is that runs the step", () => {
  const work = workOf(8 * MIB);

  work.add(100, 0, 1, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(100, 0, 1, 1);
  expect(work.isCheckpointDue).toBe(true);
});

test.each([
  [9, 100, 10, 320],
  [9, 256, 20, 320],
  [9, 100_000, 40, 320],
  [10, 100, 10, 320],
  [10, 256, 20, 640],
  [10, 768, 60, 1_920],
  [10, 100_000, 80, 2_560],
])(
  "at level %i, in a state of %i MiB, a checkpoint is due after %i commands or %i units of work",
  (level, mebibytes, commands, units) => {
    const work = workOf(5_120, level);

    expect(countUntilDue(work, mebibytes, () => work.add(0, 1, 0, 1))).toBe(commands);
    expect(countUntilDue(work, mebibytes, () => work.addUnits(1))).toBe(units);
  },
);

test("however large the state is, a restart replays at most 256 MiB, 524,288 commands, 2^24 units or 64 steps", () => {
  const work = workOf(newClusterParameters(4).checkpointBytes);
  const countOf = (execute: () => void): number => countUntilDue(work, 2 ** 25, execute);

  expect(countOf(() => work.add(MIB, 1, 0, 1))).toBe(256);
  expect(countOf(() => work.add(0, 1_024, 0, 1))).toBe(512);
  expect(countOf(() => work.addUnits(2 ** 16))).toBe(2 ** 8);
  expect(countOf(() => work.add(0, 0, 1, 1))).toBe(64);
});

test("on nearly full disks, a large state has the distance of a small one", () => {
  const work = workOf(5_120, 10, 16 * MIB);

  expect(countUntilDue(work, 100_000, () => work.add(0, 1, 0, 1))).toBe(10);
  expect(countUntilDue(work, 100_000, () => work.addUnits(1))).toBe(320);
});

/** The slots up to 60, of three entries each, after which a checkpoint is due. */
function checkpointsWith(hasRequest: (slot: number) => boolean): number[] {
  const work = workOf();
  const taken: number[] = [];
  for (let slot = 1; slot <= 60; slot += 1) {
    for (let entry = 0; entry < 3; entry += 1) work.add(100, 1, 0, slot);
    if (hasRequest(slot)) work.request();
    if (!work.isCheckpointDue) continue;
    taken.push(slot);
    work.reset();
  }
  return taken;
}

test("a request gives one checkpoint: in its own slot, or 16 slots after the previous checkpoint", () => {
  expect(checkpointsWith((slot) => slot === 40 || slot === 41)).toEqual([40, 56]);
});

test("requests in every slot give a checkpoint only every 16 slots", () => {
  expect(checkpointsWith(() => true)).toEqual([16, 32, 48]);
});
