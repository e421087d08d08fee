import { expect, test } from "vitest";
import { Tally } from "../run/tally.ts";
import { playCallers } from "./callers-campaign.ts";
import { subjectOf } from "./subject.ts";
import { missingInBackground } from "./vacuity.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0, background: true });
const FIRST_SEED = 13;
const LAST_SEED = 40;

test("entries, occurrences and answers run once, under lies, crashes and changes", async () => {
  const all = new Tally();
  // A change to the product changes what a seed meets.
  for (let seed = FIRST_SEED; seed <= LAST_SEED && missingInBackground(all).length > 0; seed += 1) {
    const { finding, tally } = await playCallers(DESTINY, seed);
    expect(finding, `seed ${seed}`).toBeNull();
    all.merge(tally);
  }
  expect(missingInBackground(all)).toEqual([]);
});
