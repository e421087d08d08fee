import { expect, test } from "vitest";
import { UNMEASURED_LINKS } from "../../../kernel/peer-links.ts";
import { defaultParameters } from "../../../parameters.ts";
import type { TimedWait } from "../../orderer.ts";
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
  let [now, seq, complaints] = [0, 0, 0];
  const of = () => ({ ...UNMEASURED_LINKS.of(0), roundTrip: primaryTrip * 1_000 });
  const links = { now: () => now, of, areSaturated: false };
  const transit = {
    links,
    roundTrip: roundTrip * 1_000,
    stepDelay: stepDelay * 1_000,
    fullMicros: 0,
    timeFor: () => 0,
    survey: () => {},
  };
  const delays = new OrderDelays({
    ...{ transit, parameters: defaultParameters(4), order: { primary: 0 } },
    isExcused: () => isExcused,
    hasBacklog: () => hasBacklog,
    complain: () => {
      complaints += 1;
    },
  });
  /** Whether repeating these waits for ten seconds leads to a complaint. */
  const complains = (waits: readonly number[], step: TimedWait = delays.decision): boolean => {
    complaints = 0;
    for (const end = now + 10e6; now < end; )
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
  return { delays, complains };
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
  const [first, second] = [delays.reference(1), delays.reference(2)];
  expect(complains([100], first)).toBe(true);
  delays.onOrderView();
  expect([complains([100], first), complains([100], second)]).toEqual([false, true]);
});
