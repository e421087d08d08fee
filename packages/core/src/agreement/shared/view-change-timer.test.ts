import { expect, test } from "vitest";
import type { Port } from "../../effects/port.ts";
import { FaultModel } from "../../kernel/fault-model.ts";
import type { Transit } from "../../kernel/transit.ts";
import { defaultParameters } from "../../parameters.ts";
import { CHAIN_MAX } from "./trusted/messages.ts";
import { ViewChangeTimer } from "./view-change-timer.ts";

const YEAR_MICROS = 365 * 86_400 * 1_000_000;

/** How long so many view changes take that all fail. */
function timeOf(n: number, failures: number, transit?: Transit): number {
  let time = 0;
  const setTimer = (_timer: number, delay: number): void => {
    time += delay;
  };
  const port = { setTimer } as unknown as Port;
  const timer = new ViewChangeTimer(
    { faults: FaultModel.hybrid(n), parameters: { ...defaultParameters(n), window: 16 }, port, transit },
    7,
  );
  for (let count = 0; count < failures; count += 1) {
    timer.start();
    timer.onTimer(7);
    timer.failed();
  }
  return time;
}

test.each([3, 5, 64, 301, 1023])(
  "with n = %i it takes years to spend the steps of a counter that a view change has room for",
  (n) => {
    expect(timeOf(n, CHAIN_MAX)).toBeGreaterThan(5 * YEAR_MICROS);
  },
);

test("the timeouts for a round of all primaries stay bounded", () => {
  expect(timeOf(5, 5)).toBeLessThan(64 * 1_000_000);
});

test("a view change on slow links has four retry delays", () => {
  expect(timeOf(5, 1, { retryDelay: 3_000_000 } as Transit)).toBe(12_000_000);
});
