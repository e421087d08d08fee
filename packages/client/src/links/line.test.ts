import { Random } from "@destiny/core/kernel/random";
import { LEAST_BYTES_PER_SECOND } from "@destiny/core/wire/clients/least-rate";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { fetchPageWithTimeout, type PageSource } from "../epochs/epoch-follower.ts";
import { Line, longestWaitMillis } from "./line.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const STEP_MILLIS = 100;
const CONNECTIONS = [{}, {}, {}] as const;
type Traffic = (line: Line, step: number) => void;

/** The real time that a wait takes if it begins after `begin` milliseconds of this traffic. */
function waited(millis: number, traffic: Traffic, begin = 0): number {
  const line = new Line();
  let endedAt: number | undefined;
  let startedAt = 0;
  for (let step = 0; endedAt === undefined; step += 1) {
    traffic(line, step);
    if (step * STEP_MILLIS === begin) {
      startedAt = performance.now();
      line.inBackground(millis, () => (endedAt = performance.now()));
    }
    vi.advanceTimersByTime(STEP_MILLIS);
  }
  return endedAt - startedAt;
}

const longFrame =
  (bytesPerSecond: number, steps = Number.POSITIVE_INFINITY): Traffic =>
  (line, step) => {
    if (step <= steps) line.onBytes(CONNECTIONS[0], bytesPerSecond / 10, step < steps);
  };

test("a wait takes its own time on a silent line", () => {
  expect(waited(1_000, () => undefined)).toBe(1_000);
});

test.each([LEAST_BYTES_PER_SECOND, 50_000])("a wait outlasts a frame that arrives at %i bytes/s", (rate) => {
  const extra = waited(1_000, longFrame(rate, 600)) - 60_000;
  expect(extra).toBeGreaterThanOrEqual(1_000);
  expect(extra).toBeLessThan(1_300);
});

test("connections that share the least rate count together", () => {
  const traffic: Traffic = (line, step) => {
    if (step < 300) line.onBytes(CONNECTIONS[step % 3] ?? {}, LEAST_BYTES_PER_SECOND / 10, true);
  };
  expect(waited(1_000, traffic)).toBeGreaterThan(30_000);
});

test("a replica that drips, or stops within a frame, gains only the time of its bytes", () => {
  expect(waited(2_500, longFrame(10))).toBeLessThan(2_550);
  expect(waited(2_500, longFrame(LEAST_BYTES_PER_SECOND / 2))).toBeLessThan(5_100);
  const stops: Traffic = (line, step) => step === 0 && line.onBytes(CONNECTIONS[0], 3_000_000, true);
  expect(waited(2_500, stops)).toBe(5_000);
});

test("a flood holds a wait for two minutes, and later waits for four times their length", () => {
  expect(waited(2_500, longFrame(1e8)) / longestWaitMillis(2_500)).toBeCloseTo(1, 2);
  expect(longestWaitMillis(2_500)).toBe(130_000);
  expect(waited(2_500, longFrame(1e8), 200_000) / 10_000).toBeCloseTo(1, 1);
});

test("a burst of short frames lengthens a wait, and a steady stream adds a quarter", () => {
  const burst: Traffic = (line, step) => step < 80 && line.onBytes(CONNECTIONS[0], 5_000, false);
  expect(waited(1_000, burst)).toBeGreaterThan(8_000);
  const pushes: Traffic = (line, step) => {
    // A connection has died within a frame, and long pushes pass a fast link in no time.
    if (step === 199) line.onBytes(CONNECTIONS[1], 100, true);
    line.onBytes(CONNECTIONS[0], 65_536, true);
    line.onBytes(CONNECTIONS[0], 65_536, false);
  };
  expect(waited(2_500, pushes, 20_000)).toBeLessThan(3_200);
});

test("under any traffic, the clock never goes back, and a wait keeps its bound", () => {
  for (let seed = 0; seed < 20; seed += 1) {
    const random = new Random(seed);
    const busy = 0.5 + random.below(51) / 100;
    let last = Number.NEGATIVE_INFINITY;
    let wentBack = false;
    const traffic: Traffic = (line) => {
      if (random.chance(busy))
        line.onBytes(CONNECTIONS[random.below(3)] ?? {}, random.below(20_000), random.chance(busy));
      wentBack ||= line.runningMillis() < last - 1e-6;
      last = line.runningMillis();
    };
    expect(waited(4_000, traffic)).toBeLessThan(longestWaitMillis(4_000) + STEP_MILLIS);
    expect(wentBack).toBe(false);
  }
});

test("the time for a page of handovers grows with the bytes that arrive", () => {
  const line = new Line();
  const abort = new AbortController();
  const source: PageSource = () => new Promise(() => undefined);
  void fetchPageWithTimeout(Object.assign(source, { line }), 0, abort);
  for (let second = 0; second < 30; second += 1) {
    line.onBytes(CONNECTIONS[0], LEAST_BYTES_PER_SECOND, true);
    vi.advanceTimersByTime(1_000);
  }
  expect(abort.signal.aborted).toBe(false);
  vi.advanceTimersByTime(10_100);
  expect(abort.signal.aborted).toBe(true);
});

test("a countdown that was lengthened can be stopped", () => {
  const line = new Line();
  const callback = vi.fn();
  const countdown = new line.Countdown(100, callback);
  line.onBytes(CONNECTIONS[0], 8_000, true);
  vi.advanceTimersByTime(500);
  countdown.stop();
  vi.advanceTimersByTime(5_000);
  expect(callback).not.toHaveBeenCalled();
});
