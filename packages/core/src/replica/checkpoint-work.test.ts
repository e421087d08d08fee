import { expect, test } from "vitest";
import { CheckpointWork } from "./checkpoint-work.ts";

test("small commands count as 512 bytes each, and batches without commands by their size", () => {
  const work = new CheckpointWork(2_000);

  work.add(30, 3);
  expect(work.isCheckpointDue).toBe(false);
  work.add(464, 0);
  expect(work.isCheckpointDue).toBe(true);
});
