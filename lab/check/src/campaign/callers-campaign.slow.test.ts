import { expect, test } from "vitest";
import { Tally } from "../run/tally.ts";
import { playCallers, replayCallers } from "./callers-campaign.ts";
import { subjectOf } from "./subject.ts";
import { missingInCallers } from "./vacuity.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0 });
const DQPBFT = subjectOf({ protocol: "dqpbft", n: 4, slow: 0 });
const SEEDS_MAX = 40;

test("callers are told only the truth under faults, lies and changes, and a seed gives the same trace twice", async () => {
  const hybrid = await playCallers(DESTINY, 6);
  const byzantine = await playCallers(DQPBFT, 7);
  expect([hybrid.finding, byzantine.finding]).toEqual([null, null]);
  expect((await replayCallers(DESTINY, 6)).traceHash).toBe(hybrid.traceHash);
  hybrid.tally.merge(byzantine.tally);
  // A change to the product changes what a seed meets.
  for (let seed = 1; seed <= SEEDS_MAX && missingInCallers(hybrid.tally).length > 0; seed += 1)
    hybrid.tally.merge((await playCallers(DESTINY, seed)).tally);
  expect(missingInCallers(hybrid.tally)).toEqual([]);
});

test("an upgrade builds sums and an index under faults and lies, and a replica fetches them", async () => {
  const all = new Tally();
  for (let seed = 4; seed <= SEEDS_MAX && all.get("state transfers") === 0; seed += 7) {
    const { finding, tally } = await playCallers(DQPBFT, seed);
    expect(finding, `seed ${seed}`).toBeNull();
    all.merge(tally);
  }
  expect(["upgraded tables", "state transfers"].filter((count) => all.get(count) === 0)).toEqual([]);
});
