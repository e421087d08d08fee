import { expect, test } from "vitest";
import { CheckpointWork } from "./checkpoint-work.ts";

test("small commands count as 512 bytes each, and batches without commands by their size", () => {
  const work = new CheckpointWork(2_000);

  work.add(30, 3, 0, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(464, 0, 0, 1);
  expect(work.isCheckpointDue).toBe(true);
});

test("a background step counts as 4 MiB, however small the entry is that runs the step", () => {
  const work = new CheckpointWork(8 * 1_048_576);

  work.add(100, 0, 1, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(100, 0, 1, 1);
  expect(work.isCheckpointDue).toBe(true);
});

test.each([
  [100, 10],
  [256, 20],
  [512, 40],
  [100_000, 40],
])("in a state of %i MiB, a checkpoint is due after %i commands", (mebibytes, commands) => {
  const work = new CheckpointWork(5_120);
  work.noteState(mebibytes * 1_048_576);

  work.add(0, commands - 1, 0, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(0, 1, 0, 1);
  expect(work.isCheckpointDue).toBe(true);
});

/** The slots up to 60, of three entries each, after which a checkpoint is due. */
function checkpointsWith(hasRequest: (slot: number) => boolean): number[] {
  const work = new CheckpointWork();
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
