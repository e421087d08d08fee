import { expect, test } from "vitest";
import { CLOCK_LIMITS, LocalClock } from "./local-clock.ts";

const { jumpWaitMillis, startWaitMillis } = CLOCK_LIMITS;
const START = 1_800_000_000_000;
const DAY = 86_400_000;

class Machine {
  readonly clock = new LocalClock(
    () => START + this.#monotonic + this.error,
    () => this.#monotonic,
  );
  error = 0;
  agreed = START;
  steps = 0;
  #monotonic = 0;

  /** Samples the clock now and then every second. Returns the error of the believed time. */
  run(millis: number): number {
    for (const end = this.#monotonic + millis; ; this.#monotonic += 1_000) {
      this.steps += this.clock.sample(this.agreed);
      if (this.#monotonic >= end) return this.clock.now - START - this.#monotonic;
    }
  }
}

function settled(): Machine {
  const machine = new Machine();
  machine.run(0);
  machine.clock.confirm(machine.clock.mark);
  return machine;
}

test("a large jump ahead is believed only after it has lasted", () => {
  const machine = settled();
  machine.error = DAY;
  expect([machine.run(jumpWaitMillis - 1_000), machine.clock.ignoredMillis, machine.steps]).toEqual([
    0,
    DAY,
    0,
  ]);
  expect([machine.run(1_000), machine.clock.ignoredMillis, machine.steps]).toEqual([DAY, 0, DAY]);
});

test("short jumps do not add up to one that is believed", () => {
  const machine = settled();
  for (const error of [DAY, 0, DAY, 0, DAY]) {
    machine.error = error;
    expect(machine.run(jumpWaitMillis / 2)).toBe(0);
  }
});

test("small steps, steps back and the return from a short step back are followed at once, and reported", () => {
  const machine = settled();
  machine.agreed = 0;
  for (const error of [5_000, -DAY, 0]) {
    machine.error = error;
    expect([machine.run(1_000), machine.steps]).toEqual([error, error]);
  }
});

test("a clock that was behind for long may jump to the agreed time", () => {
  const machine = new Machine();
  machine.error = -DAY;
  machine.run(jumpWaitMillis);
  machine.agreed = START + jumpWaitMillis;
  machine.error = 0;
  expect(machine.run(0)).toBe(0);
});

test("after a start, a clock far ahead of the agreed time is used only after it has run for a while", () => {
  const machine = new Machine();
  machine.agreed = START - DAY;
  machine.run(startWaitMillis - 1_000);
  expect(machine.clock.isUsable).toBe(false);
  expect([machine.run(1_000), machine.clock.isUsable]).toEqual([0, true]);
});

test.each([
  [1_800_000, 1_800_000],
  [0, -1_800_000],
])(
  "steps after the first agreed reading are reported: errors of %i before and %i after it",
  (before, after) => {
    const machine = new Machine();
    machine.error = before;
    machine.run(1_000);
    machine.error = 0;
    machine.run(1_000);
    const { mark } = machine.clock;
    machine.error = after;
    machine.run(1_000);
    machine.clock.confirm(mark);
    const error = machine.run(1_000);
    expect(machine.steps).toBe(error);
  },
);
