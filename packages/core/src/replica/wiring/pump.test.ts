import { expect, test, vi } from "vitest";
import { HELP_TIMER } from "../base/root-timers.ts";
import { Pump } from "./pump.ts";

test.each([
  [100, 200],
  [700, 700],
])("with a retry delay of %i, the shares of a missing proof are repeated after %i", (retryDelay, delay) => {
  const port = { setTimer: vi.fn() };
  const idle = { afterEvent: vi.fn(), propose: vi.fn(), poll: vi.fn(), proceed: vi.fn() };
  const parts = { orderer: idle, checkpointer: idle, clock: idle, epochs: idle, reads: idle, queries: idle };
  const context = { port, parameters: { pullDelay: 200 }, transit: { retryDelay } };

  new Pump(context as never, { ...parts, proofs: { waiting: true } } as never).run();

  expect(port.setTimer).toHaveBeenCalledWith(HELP_TIMER, delay);
});
