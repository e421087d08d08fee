import { expect, test } from "vitest";
import { PLANTED_BUGS } from "./catalogue.ts";
import { recordedSeeds } from "./seeds.ts";

test("every planted bug has a name of its own", () => {
  expect(new Set(PLANTED_BUGS.map(({ id }) => id)).size).toBe(PLANTED_BUGS.length);
});

test("every recorded seed belongs to a bug that a simulation has to notice", () => {
  const simulated = PLANTED_BUGS.filter((bug) => bug.test === undefined).map(({ id }) => id);
  expect(Object.keys(recordedSeeds()).filter((id) => !simulated.includes(id))).toEqual([]);
});
