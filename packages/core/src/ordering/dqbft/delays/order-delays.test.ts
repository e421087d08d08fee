import { expect, test } from "vitest";
import { durationsOf } from "../../../kernel/durations.ts";
import { LongEntries } from "../../../kernel/long-entries.ts";
import { UNMEASURED_LINKS } from "../../../kernel/peer-links.ts";
import type { Transit } from "../../../kernel/transit.ts";
import { defaultParameters } from "../../../parameters.ts";
import type { TimedWait } from "../../orderer.ts";
import { Judge } from "./judge.ts";
import { OrderDelays } from "./order-delays.ts";

/** Times are in milliseconds. `fullShare` is the part of each wait in which links are full. */
function stage({
  roundTrip = 1,
  primaryTrip = 1,
  stepDelay = 0,
  fullShare = 0,
  isExcused = false,
  hasBacklog = false,
} = {}) {
  let now = 0;
  let seq = 0;
  let complaints = 0;
  const of = () => ({ ...UNMEASURED_LINKS.of(0), roundTrip: primaryTrip * 1_000 });
  const links = { now: () => now, of, areSaturated: false };
  const transit = {
    links,
    roundTrip: roundTrip * 1_000,
    stepDelay: stepDelay * 1_000,
    fullMicros: 0,
    longEntries: new LongEntries(2_000_000),
    timeFor: () => 0,
    survey: () => {},
    durations: durationsOf(2_000_000),
    isFarSlower: () => true,
  } as unknown as Transit;
  const judge = new Judge(transit.durations, links.now, {
    bypass: () => expect.unreachable(),
    complainOfCoordinator: () => expect.unreachable(),
    complainOfOrder: () => {
      complaints += 1;
    },
  });
  const delays = new OrderDelays({
    transit,
    judge,
    parameters: defaultParameters(4),
    order: { primary: 0 },
    isExcused: () => isExcused,
    hasBacklog: () => hasBacklog,
  });
  /** Whether repeating these waits for ten seconds leads to a complaint. */
  const complains = (waits: readonly number[], step: TimedWait = delays.decision): boolean => {
    complaints = 0;
    for (const end = now + 10e6; now < end;)
      for (const millis of waits) {
        seq += 1;
        step.begin(seq, 0);
        // A later slot that overtakes this one must not end the wait.
        step.end(seq + 1);
        now += millis * 1_000;
        transit.fullMicros += fullShare * millis * 1_000;
        step.end(seq);
      }
    return complaints > 0;
  };
  const pass = (millis: number): void => {
    now += millis * 1_000;
  };
  return { transit, judge, delays, links, complains, pass, complaints: () => complaints };
}

test.each([
  ["waits of 60 ms", {}, [60], false],
  ["waits of 80 ms", {}, [80], true],
  ["pauses between many punctual waits", {}, [1_800, ...new Array(300).fill(10)], true],
  ["one long pause", {}, [30_000], false],
  ["one round trip", { roundTrip: 200 }, [220], false],
  ["one round trip to a distant O-primary", { roundTrip: 100, primaryTrip: 200 }, [220], false],
  ["a feigned distance", { roundTrip: 100, primaryTrip: 900 }, [300], true],
  ["busy processors", { roundTrip: 80, stepDelay: 312 }, [400], false],
  ["long waits on busy processors", { roundTrip: 80, stepDelay: 312 }, [900], true],
  ["full links", { fullShare: 1 }, [900], false],
  ["links that are idle half of the time", { fullShare: 0.5 }, [900], true],
  ["a replica that is behind", { isExcused: true }, [900], false],
  ["a backlog of work", { hasBacklog: true }, [400], false],
  ["long waits during a backlog", { hasBacklog: true }, [900], true],
])("%s: %j", (_, options, waits, complains) => {
  expect(stage(options).complains(waits)).toBe(complains);
});

test("a view change after a complaint doubles the allowed time only for the coordinator concerned", () => {
  const { delays, complains } = stage();
  const first = delays.reference(1);
  const second = delays.reference(2);
  expect(complains([100], first)).toBe(true);
  delays.onOrderView();
  expect([complains([100], first), complains([100], second)]).toEqual([false, true]);
});

test("a doubling ends a minute after it was last needed, and a view change for another cause doubles nothing", () => {
  const { delays, complains } = stage();
  complains([100]);
  delays.onOrderView();
  for (let round = 0; round < 8; round += 1) expect(complains([100])).toBe(false);
  for (let round = 0; round < 7; round += 1) complains([50]);
  expect(complains([100, ...new Array(100).fill(10)])).toBe(false);
  delays.onOrderView();
  expect(complains([100])).toBe(true);
});

test("a short late wait within a long one does not hide the long one", () => {
  const { delays, pass, complaints } = stage();
  for (const seq of [1, 2]) {
    delays.decision.begin(seq, 0);
    pass(1_400);
    delays.proof.begin(seq, 0);
    pass(100);
    delays.proof.end(seq);
    delays.decision.end(seq);
  }
  expect(complaints()).toBe(1);
});

test("an O-primary that is late in each step in turn has one account", () => {
  const { delays, pass, complaints } = stage();
  for (const step of [delays.decision, delays.proof, delays.reference(1)]) {
    step.begin(1, 0);
    pass(900);
    step.end(1);
  }
  expect(complaints()).toBe(1);
});

test.each([
  [0, false, 1],
  [0, true, 0],
  [1, false, 0],
])(
  "three reports over a far slower link of replica %i (uplink full: %s) cause %i complaints",
  (from, isFull, count) => {
    const { delays, links, pass, complaints } = stage();
    links.areSaturated = isFull;
    for (let report = 0; report < 3; report += 1) {
      pass(1_000);
      delays.onStatus(from);
    }
    expect(complaints()).toBe(count);
  },
);

test.each([
  { before: [1_000], after: [], complains: false },
  { before: [], after: [500], complains: false },
  { before: [1_500], after: [], complains: true },
  { before: [500, 500], after: [], complains: true },
  { before: [], after: [500, 500], complains: true },
])("waits of $before ms before and $after ms after entries of 500 ms", ({ before, after, complains }) => {
  const { transit, judge, delays, links, pass, complaints } = stage();
  transit.longEntries.onPause = (since, micros) => judge.refund(since, micros);
  const wait = (millis: number): void => {
    delays.decision.begin(1, 0);
    pass(millis);
    delays.decision.end(1);
  };
  for (let entry = 0; entry < 20; entry += 1) {
    before.forEach(wait);
    pass(500);
    transit.longEntries.add(links.now() - 500_000, links.now());
    after.forEach(wait);
    // After a shorter pause, the last wait would count as the one just before the next entry.
    pass(600);
  }
  expect(complaints() > 0).toBe(complains);
});
