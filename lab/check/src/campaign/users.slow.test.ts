import { expect, test } from "vitest";
import { Tally } from "../run/tally.ts";
import { playCallers } from "./callers-campaign.ts";
import { subjectOf } from "./subject.ts";
import { missingInUsers } from "./vacuity.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0, users: true });
const FIRST_SEED = 10;
const LAST_SEED = 50;
/** These take more seeds, and are left to the long campaigns. */
const RARE = /replacement|deletion|^certificates/;

test("keys act only for their users and only until their end, under wrong clocks, lies and changes", async () => {
  const all = new Tally();
  const missing = (): string[] => missingInUsers(all).filter((name) => !RARE.test(name));
  // A change to the product changes what a seed meets.
  for (let seed = FIRST_SEED; seed <= LAST_SEED && missing().length > 0; seed += 1) {
    const { finding, tally } = await playCallers(DESTINY, seed);
    expect(finding, `seed ${seed}`).toBeNull();
    all.merge(tally);
  }
  expect(missing()).toEqual([]);
});
