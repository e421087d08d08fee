import { expect, test } from "vitest";
import type { ListPage, PageRange } from "./list-page.ts";
import { PageRanges } from "./page-ranges.ts";

/** A page of the whole numbers from 1 on. */
function pageOf({ after, until, limit }: PageRange): ListPage {
  const first = Number(after) + 1;
  const last = Math.min(Number(until ?? Number.POSITIVE_INFINITY), first + limit - 1);
  const entries = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  return { entries, size: entries.length, middle: null, next: last === until ? null : last };
}

test("an open list that outgrows the most ranges gets an end", () => {
  const plan = new PageRanges(2, 3);
  plan.review([{ entries: [], size: 0, middle: null, next: null }]);
  const shown = [1, 2, 3, 4].map(() => plan.review(plan.ranges.map(pageOf)));
  expect(shown.at(-1)).toEqual({ entries: [1, 2, 3, 4, 5, 6], more: true });
  expect([plan.ranges.length, plan.isFull]).toEqual([3, true]);
});

test("pages that have only passed over repeated entries are not merged again", () => {
  const plan = new PageRanges(2, 10);
  const empty = { entries: [], size: 0, middle: null, next: null };
  plan.review([empty]);
  plan.review([{ ...empty, next: 5 }]);
  const { ranges } = plan;
  expect(plan.review([empty, empty])).toEqual({ entries: [], more: false });
  expect(plan.ranges).toBe(ranges);
});

test("a list whose entries go as fast as it reads on shows its states, and can be extended", () => {
  const plan = new PageRanges(3, 100);
  let gone = 0;
  const review = () => {
    gone += 1;
    return plan.review(
      plan.ranges.map((range) => pageOf({ ...range, after: Math.max(Number(range.after), gone) })),
    );
  };
  const shown = Array.from({ length: 12 }, review);
  expect(shown.filter((each) => each !== undefined).length).toBeGreaterThan(8);
  expect([plan.extend(), plan.extend()]).toEqual([true, false]);
});
