import { fakeResult } from "@destiny/testkit/experiments/fake-result";
import { expect, test } from "vitest";
import { FIG10 } from "../experiments/specifications/fig10.ts";
import { timelineCourses } from "../experiments/timeline.ts";
import type { ScenarioEvent } from "../run/scenario.ts";
import { reactionOf, timelineOf } from "./timeline.ts";

test("how a run takes what happens: dip, gain, standstill, recovery", () => {
  const [course] = timelineCourses({ ...FIG10.full, compression: 1, protocols: ["dqpbft"] });
  // The course begins with the search for the peak, whose runs have no events.
  const [first] = course?.next(() => undefined) ?? [];
  if (first === undefined) throw new Error("no scenario");
  const { duration, doubling, killedAt } = FIG10.full;
  const events: ScenarioEvent[] = [
    { at: doubling.at, type: "scale-load", factor: 2, regions: doubling.regions },
    { at: killedAt, type: "crash", replicas: [0] },
  ];
  const scenario = { ...first, duration, events };
  const throughputAt = (second: number): number => {
    if (second < 50) return 100;
    if (second < 65) return 70;
    if (second < 140) return 125;
    return second < 155 ? 0 : 120;
  };
  const timeline = Array.from({ length: 201 }, (_, second) => throughputAt(second));
  const line = timelineOf(fakeResult(scenario, () => 0, { timeline }));
  expect(line).toMatchObject({ raisedAt: 50, killedAt: 140 });
  expect(line.throughput).toHaveLength(200);
  expect(reactionOf(line)).toEqual({ before: 100, dip: 70, after: 125, stopped: 0, atEnd: 120 });
});

test("the lowest second after an event may be the one in which the event falls", () => {
  const throughput = Array.from({ length: 25 }, (_, second) => ({ 6: 90, 17: 60 })[second] ?? 100);
  const line = { protocol: "destiny", replicas: 97, throughput, raisedAt: 6.25, killedAt: 17.5 };
  expect(reactionOf(line)).toMatchObject({ dip: 90, stopped: 60 });
  // In a short run, the next whole second counts too.
  expect(reactionOf({ ...line, raisedAt: 14, killedAt: 16.5 }).stopped).toBe(60);
});
