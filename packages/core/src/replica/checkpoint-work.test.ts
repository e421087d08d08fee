import { expect, test } from "vitest";
import { CheckpointWork } from "./checkpoint-work.ts";

test("small commands count as 512 bytes each, and batches without commands by their size", () => {
  const work = new CheckpointWork(2_000);

  work.add(30, 3, 0);
  expect(work.isCheckpointDue).toBe(false);
  work.add(464, 0, 0);
  expect(work.isCheckpointDue).toBe(true);
});

test("a background step counts as 4 MiB, however small the entry is that runs the step", () => {
  const work = new CheckpointWork(8 * 1_048_576);

  work.add(100, 0, 1);
  expect(work.isCheckpointDue).toBe(false);
  work.add(100, 0, 1);
  expect(work.isCheckpointDue).toBe(true);
});
