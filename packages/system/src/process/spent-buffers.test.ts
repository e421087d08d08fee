import { GCProfiler } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { countSpentBuffers } from "./spent-buffers.ts";

test("streamed bytes cause collections, and no later context can cause one", () => {
  const profiler = new GCProfiler();
  profiler.start();
  for (let count = 0; count < 20; count += 1) countSpentBuffers(1_048_576);
  expect(profiler.stop().statistics.length).toBeGreaterThanOrEqual(5);
  expect(runInNewContext("typeof gc")).toBe("undefined");
});
