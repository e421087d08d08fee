import { expect, test } from "vitest";
import { pipelineOf } from "./epochs.ts";

test("7: larger clusters open fewer epochs, and always more than one", () => {
  expect([4, 32, 97, 301, 1_000].map(pipelineOf)).toEqual([32, 32, 10, 3, 2]);
});
