import { expect, test } from "vitest";
import { MoveBudget } from "./move-budget.ts";

const PAUSE = 1_000;

/** Spends each token as soon as it is there, and returns the waits. */
function waits(budget: MoveBudget, count: number): number[] {
  let now = 0;
  return Array.from({ length: count }, () => {
    const wait = Math.max(0, budget.at - now);
    now += wait;
    budget.spend(now);
    return wait;
  });
}

test("f moves need no wait, and later ones wait twice as long each, up to a limit", () => {
  const all = waits(new MoveBudget(2, PAUSE), 12);
  expect(all.slice(0, 4)).toEqual([0, 0, PAUSE, 2 * PAUSE]);
  expect(all.at(-1)).toBe(all.at(-2));
});

test("prompt replies restore the first pause and f tokens, and nothing gives more", () => {
  const budget = new MoveBudget(2, PAUSE);
  waits(budget, 6);
  budget.onPromptReply();
  expect(budget.at).toBeGreaterThan(0);
  for (let i = 0; i < 1_000; i += 1) budget.onPromptReply();
  budget.refund();
  expect(waits(budget, 3)).toEqual([0, 0, PAUSE]);
});
