import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { historyWarningsOf } from "./history-warnings.ts";

const { current } = await makeSurvey({ protocol: "dqpbft", replicas: 4 });
const SPACE = { totalBytes: 1, freeBytes: 1, roomBytes: 1 };

test.each([
  ["two replicas have the start", [1, 1, 50, 50], false, undefined],
  ["one has it, and one is silent", [1, 50, 50], false, undefined],
  ["a follower reads", [40, 50, 50, 50], true, undefined],
  ["only one has the start", [1, 40, 50, 50], false, "40"],
])("the warning about a dropped history, if %s", (_, starts, isFollowed, slot) => {
  const reports = starts.map((firstSlot) => ({ disk: { ...SPACE, history: { firstSlot, isFollowed } } }));
  expect(/before slot (\d+)/.exec(historyWarningsOf(current, 1, reports).join())?.[1]).toBe(slot);
});
