import type { BatchTimes, SlotReport } from "@destiny/node/live/live-report";
import { expect, test } from "vitest";
import { journeyOf } from "./stages.ts";

const place = { seq: 7, entry: 1 };
const batch: BatchTimes = {
  ...place,
  coordinator: 2,
  commands: 3,
  proposed: 1_002,
  disseminated: 1_005,
  ordered: null,
  executed: 1_008,
  proven: null,
};
const report: SlotReport = {
  clients: [{ entry: 1, received: 1_000, answered: 1_010 }],
  replicas: [
    {
      replica: 0,
      batches: [
        { ...batch, entry: 0 },
        { ...batch, executed: 1_009 },
      ],
      commands: [],
    },
    { replica: 2, batches: [{ ...batch, proven: 1_009.5 }], commands: [] },
  ],
};

test("the way of a command begins where it was sent, and ends where its proof was verified", () => {
  const journey = journeyOf(report, place);
  expect(journey).toMatchObject({ seq: 7, commands: 3, millis: 10 });
  expect(
    journey?.stages.map(({ name, marks }) => [name, marks.map(({ replica, at }) => [replica, at])]),
  ).toEqual([
    ["Sent", [[null, 0]]],
    [
      "Proposed",
      [
        [0, 2],
        [2, 2],
      ],
    ],
    [
      "Disseminated",
      [
        [0, 5],
        [2, 5],
      ],
    ],
    [
      "Executed",
      [
        [2, 8],
        [0, 9],
      ],
    ],
    ["Proven", [[2, 9.5]]],
    ["Answered", [[null, 10]]],
  ]);
});

test("a command that came through a gateway names it, and one of somebody else has no beginning", () => {
  const [first, ...others] = report.replicas;
  const through = [{ ...first!, commands: [{ entry: 1, received: 1_001, answered: 1_011 }] }, ...others];
  const [sent] = journeyOf({ replicas: through, clients: [] }, place)?.stages ?? [];
  expect(sent).toMatchObject({ name: "Sent", detail: "through gateway 0" });
  expect(journeyOf({ ...report, clients: [] }, place)?.stages[0]?.name).toBe("Proposed");
});

test("a batch that everybody has forgotten has no way", () => {
  expect(journeyOf({ replicas: [{ replica: 0, batches: [], commands: [] }], clients: [] }, place)).toBeNull();
});
