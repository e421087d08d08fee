import { expect, test } from "vitest";
import { Silence } from "./silence.ts";

test("a peer counts as silent after two whole periods without a status, and none does at the start", () => {
  const silence = new Silence([1, 2, 3]);
  const { silent } = silence;
  silence.onStatus(1);
  silence.renew();
  expect([...silent]).toEqual([]);
  silence.onStatus(2);
  silence.renew();
  expect([...silent]).toEqual([3]);
  silence.renew();
  expect([...silent].sort()).toEqual([1, 3]);
});

test("a status ends it", () => {
  const silence = new Silence([1, 2, 3]);
  const { silent } = silence;
  silence.renew();
  silence.renew();
  silence.onStatus(2);
  expect([...silent].sort()).toEqual([1, 3]);
  silence.renew();
  silence.renew();
  expect([...silent].sort()).toEqual([1, 3]);
  silence.renew();
  expect([...silent].sort()).toEqual([1, 2, 3]);
});

test("a peer that an instance has awaited in vain stays marked although it sends its status", () => {
  const silence = new Silence([1, 2, 3]);
  const { silent, unheard } = silence;
  silent.add(1);
  silence.renew();
  silence.renew();
  expect([...unheard].sort()).toEqual([1, 2, 3]);
  silence.onStatus(1);
  expect(silent.has(1)).toBe(true);
  expect([...unheard].sort()).toEqual([2, 3]);
});
