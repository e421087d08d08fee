import { FaultModel } from "@destiny/core/kernel/fault-model";
import { expect, test } from "vitest";
import { Bounds, PATIENCE_MIN } from "./bounds.ts";
import { UNKNOWN } from "./messages.ts";
import { Turnaround } from "./turnaround.ts";

const faults = FaultModel.byzantine(4);

/** Replica 1 of four, to which the others have measured these round trips. */
function bounds(...roundTrips: number[]): Bounds {
  const found = new Bounds(1, faults);
  for (const [i, ticks] of roundTrips.entries()) found.onRoundTrip([0, 2, 3][i] as number, ticks);
  return found;
}

test("prime.md 6: a replica offers four round trips to all but the f that are farthest", () => {
  expect(bounds(10).own).toBe(UNKNOWN);
  expect(bounds(10, 20).own).toBe(80);
  expect(bounds(10, 20, 500).own).toBe(80);
  expect(bounds(10, 500, 20).own).toBe(80);
  expect(bounds(1, 1, 1).own).toBe(PATIENCE_MIN);
});

test("prime.md 6: a longer round trip counts at once, a shorter one little by little", () => {
  const found = bounds(10, 10, 10);
  found.onRoundTrip(0, 30);
  found.onRoundTrip(2, 30);
  expect(found.own).toBe(120);
  found.onRoundTrip(0, 10);
  found.onRoundTrip(2, 10);
  expect(found.own).toBe(4 * 27);
});

test("prime.md 6: f replicas can make the bound neither too short nor too long", () => {
  const short = bounds(10, 10, 10);
  short.onPace(0, 0, 60);
  expect(short.acceptable).toBe(UNKNOWN);
  short.onPace(2, 0, 1);
  expect(short.acceptable).toBe(60);
  const long = bounds(10, 10, 10);
  long.onPace(0, 0, 60);
  long.onPace(2, 0, UNKNOWN);
  long.onPace(3, 0, 50);
  expect(long.acceptable).toBe(60);
});

test("prime.md 6: f replicas can neither hide that the primary is late, nor make it late", () => {
  const found = bounds(10, 10, 10);
  found.onPace(1, 100, 40);
  expect(found.turnaround).toBe(0);
  found.onPace(2, 90, 40);
  expect(found.turnaround).toBe(0);
  found.onPace(3, 80, 40);
  expect(found.turnaround).toBe(80);
  found.onPace(3, 5, 40);
  expect(found.turnaround).toBe(80);
  found.restart();
  expect(found.turnaround).toBe(0);
});

test("prime.md 6: a wait ends with a proposal that says all that was waited for", () => {
  const turnaround = new Turnaround();
  turnaround.begin([1, 1, 0, 0], 5);
  turnaround.onProposed([9, 0, 0, 0], 7);
  expect(turnaround.longest(10)).toBe(5);
  turnaround.onProposed([9, 1, 0, 0], 12);
  expect(turnaround.isWaiting).toBe(false);
  expect(turnaround.longest(50)).toBe(7);
});

test("prime.md 6: what comes later is timed by itself, and the longest wait counts", () => {
  const turnaround = new Turnaround();
  turnaround.begin([1, 0, 0, 0], 0);
  expect(turnaround.mayBegin(1)).toBe(false);
  expect(turnaround.mayBegin(4)).toBe(true);
  turnaround.begin([1, 0, 0, 0], 4);
  turnaround.begin([2, 0, 0, 0], 8);
  turnaround.onProposed([1, 0, 0, 0], 10);
  expect(turnaround.longest(10)).toBe(10);
  turnaround.onProposed([2, 0, 0, 0], 30);
  expect(turnaround.longest(99)).toBe(22);
  turnaround.restart();
  expect(turnaround.longest(99)).toBe(0);
});
