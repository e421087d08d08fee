import { runCrowd } from "@destiny/check/crowd/run-crowd";
import { expect, test } from "vitest";
import { smallCrowd } from "../support/load/small-crowd.ts";

test("a crowd leaves a coordinator that permits every request and proposes none", async () => {
  const { violations } = await runCrowd(smallCrowd({ protocol: "destiny", users: 50, fault: "stall" }));
  expect(violations).toEqual([]);
});
