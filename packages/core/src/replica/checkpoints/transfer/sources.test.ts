import { expect, test } from "vitest";
import { type Source, Sources } from "./sources.ts";

const ids = (sources: readonly Source[]): number[] => sources.map(({ id }) => id).sort((a, b) => a - b);

test("a few at a time are turned to, and asked for more once they have shown that they have it", () => {
  const sources = new Sources(0, 10);
  const recruits = sources.activate(0);
  expect(ids(recruits)).toHaveLength(4);
  expect(sources.activate(0)).toEqual([]);
  expect(sources.ready).toEqual([]);
  for (const source of recruits.slice(0, 2)) sources.recordAnswer(source, 1);
  expect(ids(sources.ready)).toEqual(ids(recruits.slice(0, 2)));
  const [source] = sources.ready as [Source];
  source.outstanding = 2;
  expect(sources.ready).toHaveLength(1);
  source.outstanding = 0;
  source.asked = 64;
  expect(sources.ready).toHaveLength(1);
  sources.renew();
  expect(sources.ready).toHaveLength(2);
});

test("a source that lacks the state gives way to the next, and is asked again later", () => {
  const sources = new Sources(0, 3);
  const [a, b] = sources.activate(0) as [Source, Source];
  sources.decline(a, 0);
  expect(sources.idle).toBe(false);
  sources.decline(b, 0);
  expect(sources.idle).toBe(true);
  expect(sources.activate(4)).toEqual([]);
  expect(ids(sources.activate(5))).toEqual([1, 2]);
});

test("a failing source gets longer pauses and timeouts, which a quick answer reduces", () => {
  const sources = new Sources(0, 2);
  const [source] = sources.activate(0) as [Source];
  const { timeoutTicks } = source;
  sources.fail(source, 0);
  expect(source.timeoutTicks).toBe(2 * timeoutTicks);
  expect(sources.activate(5)).toEqual([source]);
  sources.fail(source, 5);
  expect(sources.activate(10)).toEqual([]);
  expect(sources.activate(15)).toEqual([source]);
  sources.recordAnswer(source, 10);
  expect(source.timeoutTicks).toBe(30);
  sources.recordAnswer(source, 0);
  expect(source.timeoutTicks).toBe(timeoutTicks);
});

test("a source that lied is not asked again, unless all sources seem to have lied", () => {
  const sources = new Sources(1, 3);
  const [a, b] = sources.activate(0) as [Source, Source];
  sources.exclude(a);
  sources.decline(b, 0);
  expect(ids(sources.activate(100))).toEqual([b.id]);
  sources.exclude(b);
  expect(ids(sources.activate(100))).toEqual([0, 2]);
});

test("for another state all sources are asked anew, but a failed source keeps its pause", () => {
  const sources = new Sources(0, 3);
  const [a, b] = sources.activate(0) as [Source, Source];
  sources.recordAnswer(a, 1);
  expect(sources.anyHasState).toBe(true);
  sources.fail(b, 0);
  sources.reset();
  expect(sources.anyHasState).toBe(false);
  expect(ids(sources.activate(0))).toEqual([a.id]);
  expect(ids(sources.activate(5))).toEqual([b.id]);
});
