import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import { expect, test } from "vitest";
import { PATIENCE_MIN } from "./bounds.ts";
import { Lateness } from "./lateness.ts";
import { PrimePace, PrimeProbe, PrimeSummary } from "./messages.ts";
import { Summaries } from "./summaries.ts";

const faults = FaultModel.byzantine(4);

/** Replica 1 of four, whose primary is replica 0. The others are as far away as the test says. */
class Stage {
  readonly suspected: number[] = [];
  readonly sent: Effect[] = [];
  readonly summaries = new Summaries(faults);
  readonly lateness: Lateness;
  isDue = true;
  multiplier = 1;
  /** Whether the plain timeout runs, and how often it has begun. */
  readonly timeout = { runs: false, starts: 0 };
  #number = 0;

  constructor() {
    this.lateness = new Lateness({
      self: 1,
      faults,
      port: new Port({ push: (effect) => void this.sent.push(effect) }, COMPOSITION),
      summaries: this.summaries,
      position: () => ({ view: 0, active: true, primary: 0, isDue: this.isDue }),
      multiplier: () => this.multiplier,
      suspect: (view) => void this.suspected.push(view),
      watch: {
        start: () => {
          if (!this.timeout.runs) this.timeout.starts += 1;
          this.timeout.runs = true;
        },
        stop: () => {
          this.timeout.runs = false;
        },
      },
    });
  }

  /** Three replicas have one batch more of replica 3: it could be eligible. */
  offer(): void {
    this.#number += 1;
    const reached = [0, 0, 0, this.#number];
    for (const signer of [1, 2, 3]) {
      this.summaries.add(new PrimeSummary({ signer, start: 1, reached, signature: new Uint8Array(0) }));
    }
  }

  /** The primary proposes what was offered, up to this batch. */
  propose(number = this.#number): void {
    this.summaries.onProposed([0, 0, 0, number]);
    this.lateness.onProposed();
  }

  /** Time passes; others wait as long as we do, and have this round trip. */
  pass(ticks: number, roundTrip = 1): void {
    for (let i = 0; i < ticks; i += 1) {
      this.lateness.tick();
      const mine = this.sent.map((effect) => (effect.type === "broadcast" ? effect.message : null));
      const pace = mine.findLast((message) => message instanceof PrimePace);
      for (const peer of [2, 3]) {
        this.lateness.onProbe(peer, new PrimeProbe({ step: "result", ticks: roundTrip }));
        if (pace !== undefined) this.lateness.onPace(peer, pace as PrimePace);
      }
    }
  }
}

test("prime.md 6: a primary that proposes nothing is suspected, and no earlier than pauses and disks may take", () => {
  const stage = new Stage();
  stage.offer();
  stage.pass(PATIENCE_MIN);
  expect(stage.suspected).toEqual([]);
  stage.pass(PATIENCE_MIN);
  expect(stage.suspected).toContain(0);
});

test("prime.md 6: a primary that is always late by more than others would be is suspected, though it proposes", () => {
  const stage = new Stage();
  for (let i = 0; i < 3; i += 1) {
    stage.offer();
    stage.pass(2 * PATIENCE_MIN);
    stage.propose();
  }
  expect(stage.suspected).toContain(0);
});

test("prime.md 6: where everybody is far away, the primary has as much time as others would need", () => {
  const stage = new Stage();
  for (let i = 0; i < 20; i += 1) {
    stage.offer();
    stage.pass(2 * PATIENCE_MIN, PATIENCE_MIN);
    stage.propose();
  }
  expect(stage.suspected).toEqual([]);
  stage.offer();
  stage.pass(5 * PATIENCE_MIN, PATIENCE_MIN);
  expect(stage.suspected).toContain(0);
});

test("prime.md 6: patience grows with views that failed", () => {
  const stage = new Stage();
  stage.multiplier = 4;
  stage.offer();
  stage.pass(3 * PATIENCE_MIN);
  expect(stage.suspected).toEqual([]);
});

test("prime.md 6: who waits for nothing measures nothing, and its clock may rest", () => {
  const stage = new Stage();
  stage.offer();
  stage.pass(1);
  stage.propose();
  stage.pass(1);
  expect(stage.lateness.isBusy).toBe(false);
  expect(stage.sent).toEqual([]);
});

test("prime.md 6: while the primary cannot propose, no time passes for it", () => {
  const stage = new Stage();
  stage.offer();
  stage.pass(4);
  stage.isDue = false;
  stage.pass(10 * PATIENCE_MIN);
  stage.isDue = true;
  stage.pass(PATIENCE_MIN);
  expect(stage.suspected).toEqual([]);
});

test("prime.md 6: the plain timeout begins anew when the oldest wait ends, and only then", () => {
  const stage = new Stage();
  for (let i = 0; i < 3; i += 1) {
    stage.offer();
    stage.pass(PATIENCE_MIN);
    stage.propose(0);
  }
  expect(stage.timeout).toEqual({ runs: true, starts: 1 });
  stage.propose(1);
  expect(stage.timeout).toEqual({ runs: true, starts: 2 });
  stage.propose();
  expect(stage.timeout.runs).toBe(false);
});

test("prime.md 6: the plain timeout ends with the view, and when the primary cannot propose", () => {
  const left = new Stage();
  const full = new Stage();
  for (const stage of [left, full]) {
    stage.offer();
    stage.pass(PATIENCE_MIN);
  }
  left.lateness.enter(1);
  full.isDue = false;
  full.pass(1);
  for (const stage of [left, full]) expect(stage.timeout).toEqual({ runs: false, starts: 1 });
});

test("prime.md 6: half of its time is over: the primary gets the summaries that it may lack", () => {
  const stage = new Stage();
  const toPrimary = (): readonly unknown[] =>
    stage.sent
      .splice(0)
      .flatMap((effect) => (effect.type === "send" && effect.to === 0 ? effect.message : []));
  stage.offer();
  stage.pass(2 * PATIENCE_MIN); // Until it is known how long others would take.
  stage.propose();
  stage.pass(1);
  toPrimary();
  stage.offer();
  stage.pass(PATIENCE_MIN / 2);
  expect(toPrimary()).toEqual([]);
  stage.pass(1);
  expect(toPrimary()).toEqual(stage.summaries.rows);
});

test("prime.md 6: a round trip is told to who answered, and never as shorter than it was", () => {
  const stage = new Stage();
  stage.offer();
  stage.pass(8);
  const ping = stage.sent.find(
    (effect) => effect.type === "broadcast" && effect.message instanceof PrimeProbe,
  );
  expect(ping).toMatchObject({ message: { step: "ping", ticks: 8 } });
  stage.pass(2);
  stage.sent.length = 0;
  stage.lateness.onProbe(2, new PrimeProbe({ step: "pong", ticks: 8 }));
  expect(stage.sent).toMatchObject([{ type: "send", to: 2, message: { step: "result", ticks: 3 } }]);
  stage.propose();
  stage.pass(1);
  stage.sent.length = 0;
  stage.lateness.onProbe(2, new PrimeProbe({ step: "pong", ticks: 8 })); // The clock has stood still since.
  stage.lateness.onProbe(2, new PrimeProbe({ step: "pong", ticks: 99 }));
  expect(stage.sent).toEqual([]);
  stage.lateness.onProbe(3, new PrimeProbe({ step: "ping", ticks: 5 }));
  expect(stage.sent).toMatchObject([{ type: "send", to: 3, message: { step: "pong", ticks: 5 } }]);
});
