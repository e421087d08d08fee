import { expect, test } from "vitest";
import type { Transit } from "../../kernel/transit.ts";
import { defaultParameters } from "../../parameters.ts";
import { OrderPace } from "./order-pace.ts";

const LONG = 10_000_000;

/** A backup's `OrderPace` with a timer, and a count of its complaints. */
class Backup {
  complaints = 0;
  hasBacklog = false;
  #timer: number | null = null;
  readonly transit = { retryDelay: 0 } as Transit;
  readonly pace = new OrderPace({
    port: {
      setTimer: (_timer, delay) => {
        this.#timer = delay;
      },
      cancelTimer: () => {
        this.#timer = null;
      },
    },
    timer: 1,
    transit: this.transit,
    parameters: defaultParameters(5),
    complain: () => {
      this.complaints += 1;
    },
  });

  /** Slots, one after the other, that take so many microseconds to be decided and then to be ordered. */
  samples(count: number, deciding: number, ordering: number): void {
    for (let i = 0; i < count; i += 1) {
      this.pace.onHeader(2, 1);
      this.#wait(deciding);
      this.pace.onDecided(2, 1);
      this.#wait(ordering);
      this.pace.onOrdered({ owed: () => 1 });
    }
  }

  #wait(micros: number): void {
    for (let left = micros; this.#timer !== null && this.#timer <= left; ) {
      left -= this.#timer;
      this.#timer = null;
      this.pace.onTimer(this.hasBacklog);
    }
  }
}

test("a backup complains about three very late samples in a row, and not about fewer", () => {
  const backup = new Backup();
  backup.samples(2, 0, LONG);
  backup.samples(1, 0, 0);
  backup.samples(2, 0, LONG);
  expect(backup.complaints).toBe(0);
  backup.samples(1, 0, LONG);
  expect(backup.complaints).toBeGreaterThan(0);
});

test("a backup does not complain if the D-instances are slow too", () => {
  const backup = new Backup();
  backup.samples(100, LONG, LONG);
  expect(backup.complaints).toBe(0);
});

test("while execution has a backlog, a backup accepts waits of 0.4 s and complains about waits of 1 s", () => {
  const backup = new Backup();
  backup.hasBacklog = true;
  backup.samples(100, 0, 400_000);
  expect(backup.complaints).toBe(0);
  backup.samples(20, 0, 1_000_000);
  expect(backup.complaints).toBeGreaterThan(0);
});

test("a backup allows the next O-primary twice the time", () => {
  const backup = new Backup();
  backup.samples(100, 0, 100_000);
  const { complaints } = backup;
  expect(complaints).toBeGreaterThan(0);
  backup.pace.onOrderView();
  backup.samples(100, 0, 100_000);
  expect(backup.complaints).toBe(complaints);
});

test("samples that are ordered within the links' retry delay cause no complaint", () => {
  const backup = new Backup();
  backup.transit.retryDelay = 600_000;
  backup.samples(10, 0, 500_000);
  expect(backup.complaints).toBe(0);
});
