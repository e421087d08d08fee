import { expect, test } from "vitest";
import { openProfile } from "./open-profile.ts";
import { scaleProfile } from "./scale-profile.ts";

const PAPER = openProfile("paper-2022");

test("all numbers under a path are multiplied, whatever its letter case, and nothing else", () => {
  const commit = { ...PAPER.receive["Commit"], loop: { micros: 6 }, before: { micros: 6_500 } };
  expect(scaleProfile(PAPER, { "receive.commit": 2 })).toEqual({
    ...PAPER,
    receive: { ...PAPER.receive, ...Object.fromEntries([["Commit", commit]]) },
  });
});

test.each([
  ["combine.rho", 'no "rho" in that place; choose from tau, sigma, pi'],
  ["overhead.factor.more", 'no "more"'],
  ["name", 'no "name"'],
  ["processors", "4 processors and 3.5 workers"],
])("%s is refused", (path, message) => {
  expect(() => scaleProfile(PAPER, { [path]: 0.5 })).toThrow(message);
});
