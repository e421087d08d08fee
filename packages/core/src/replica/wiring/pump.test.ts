import { expect, test, vi } from "vitest";
import { HELP_TIMER } from "../base/root-timers.ts";
import { Pump, type PumpOptions } from "./pump.ts";

test.each([
  [100, 200],
  [700, 700],
])("with a retry delay of %i, the shares of a missing proof are repeated after %i", (retryDelay, delay) => {
  const port = { setTimer: vi.fn() };
  const idle = { settle: vi.fn(), propose: vi.fn(), poll: vi.fn(), proceed: vi.fn() };
  const parts = { orderer: idle, checkpointer: idle, clock: idle, epochs: idle, reads: idle, queries: idle };
  const options = { ...parts, port, proofs: { waiting: true }, helpDelay: 200, transit: { retryDelay } };

  new Pump(options as unknown as PumpOptions).run();

  expect(port.setTimer).toHaveBeenCalledWith(HELP_TIMER, delay);
});
