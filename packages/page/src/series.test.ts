import type { Sample } from "@destiny/node/live/live-report";
import { expect, test } from "vitest";
import { SECONDS, seriesOf, spanOf, stack } from "./series.ts";

const at = 1_000_500;

function sample(second: number, commands: readonly number[], p50: number | null = null): Sample {
  return { second, commands, executed: 0, p50, p99: p50 };
}

test("one replica that catches up does not change what the cluster did", () => {
  const usual = { samples: [sample(999, [10, 20])] };
  const { commands, p50 } = seriesOf([usual, { samples: [sample(999, [900, 900])] }, usual], { at, n: 3 });
  expect(commands.map((column) => column.at(-1))).toEqual([10, 20, 0]);
  expect(commands.map((column) => column.at(-2))).toEqual([null, null, null]);
  expect(commands[0]).toHaveLength(SECONDS);
  expect(p50.at(-1)).toBeNull();
});

test("latency is the middle of what coordinators say, and the worst of their worst", () => {
  const samples = [3, 5, 40].map((p50) => ({ samples: [sample(999, [], p50)] }));
  const { p50, p99 } = seriesOf(samples, { at, n: 3 });
  expect([p50.at(-1), p99.at(-1)]).toEqual([5, 40]);
});

test("areas lie on top of each other, and nothing is not zero", () => {
  expect(
    stack([
      [1, null, 4],
      [2, null, 0],
    ]),
  ).toEqual([
    [1, null, 4],
    [3, null, 4],
  ]);
});

test("charts go back as far as somebody remembers, in tens of seconds", () => {
  const since = (seconds: number) =>
    Array.from({ length: SECONDS }, (_, index) => (index < SECONDS - seconds ? null : 1));
  expect([1, 30, 31, 120].map((seconds) => spanOf([since(0), since(seconds)]))).toEqual([30, 30, 40, 120]);
});
