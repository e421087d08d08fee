import { expect, test } from "vitest";
import { changesVariables } from "./changed-variables.ts";

test.each([
  ["let cached; () => { cached = undefined; }", true],
  ["let a; function swap() { [a] = [1]; }", true],
  ["const cache = new Map(); () => cache.clear()", true],
  ["const all = { cache: {} }; (key) => delete all.cache[key]", true],
  ["const counts = {}; () => counts.calls++", true],
  ["class Totals { forget() { Totals.last = null; } }", true],
  ["const rates = new Map(); for (const key of [1]) rates.set(key, 1); (key) => rates.get(key)", false],
  ["const accounts = 1; ({ accounts }) => { let sum = 0; sum += 1; accounts.set('a', sum); }", false],
])("%s changes a variable of its module: %s", (text, expected) => {
  expect([changesVariables(text, true), changesVariables(text, false)]).toEqual([expected, expected]);
});

test("clearing an imported cache is a change", () => {
  expect(changesVariables('import { total } from "./total.js"; () => total.cache.clear()', true)).toBe(true);
});
