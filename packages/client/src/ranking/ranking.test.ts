import { expect, test } from "vitest";
import { Ranking } from "./ranking.ts";

const SECOND = 1_000_000;

/** A client with these round trips in milliseconds, which has left replica 0. */
function rankingAt(...trips: number[]): Ranking {
  const ranking = new Ranking(trips.length);
  for (const [replica, millis] of trips.entries()) ranking.onRoundTrip(replica, millis * 1_000);
  ranking.home = 0;
  return ranking;
}

test("near replicas come before distant ones, and those at fault last, whoever has noticed the fault", () => {
  const ranking = rankingAt(1, 100, 15, 2, 90);
  expect(ranking.besides(0)).toEqual([2, 3, 1, 4]);
  ranking.avoid(3, "misled", 0);
  ranking.avoid(2, "slow", 0);
  ranking.avoid(1, "failed", 0);
  expect(ranking.besides(0)).toEqual([1, 4, 3, 2]);
});

test.each([
  ["slow", [64, 128, 256, 512, 1_024, 2_048, 4_096, 4_096, 64]],
  ["failed", [1, 2, 4, 8, 8, 8, 8, 8, 1]],
] as const)(
  "the pause of a %s replica doubles up to a limit, and is short again after two hours",
  (fault, seconds) => {
    const ranking = rankingAt(1, 1, 1);
    let now = 0;
    const pauses = seconds.map((_, index) => {
      if (index === seconds.length - 1) now += 7_200 * SECOND;
      const began = now;
      ranking.avoid(1, fault, now);
      while (ranking.isAvoided(1, fault, now)) now += SECOND;
      return (now - began) / SECOND;
    });
    expect(pauses).toEqual(seconds);
  },
);

test("reads stay at a former coordinator only if it is clearly nearer", () => {
  expect([1, 15, 100].map((millis) => rankingAt(2, millis).collector(1, 0))).toEqual([1, 1, 0]);
});

test.each([
  [null, 1],
  [600_000, 1],
  [150_000, 0],
])("after reads of %s µs at a nearer former coordinator, replica %i collects", (latency, collector) => {
  const ranking = rankingAt(2, 100);
  for (let second = 1; second <= 10; second += 1) ranking.onCollected(0, 1, latency, second * SECOND);
  expect(ranking.collector(1, 10 * SECOND)).toBe(collector);
  expect(ranking.isAvoided(0, "misled", 10 * SECOND), "live queries may need that replica").toBe(false);
});
