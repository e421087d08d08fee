import { planOf, playPlan, subjectOf } from "@destiny/check/campaign/subject";
import type { Decision } from "@destiny/check/plan/decisions";
import { expect, test } from "vitest";

// Real sessions make a steady stream of calls without awaiting them. The oracle S19 checks the order of their execution.

const SECOND = 1_000_000;
const CLIENTS = 3;
const CALLS = 100;
const SPAN = 6 * SECOND;
const subject = subjectOf({ protocol: "destiny", n: 3, slow: 0 });

/**
 * Plays the faults under the calls of clients whose first coordinator is replica 1. Returns how many calls
 * failed.
 */
function failuresUnder(seed: number, faults: readonly Decision[]): number {
  const calls = Array.from({ length: CLIENTS * CALLS }, (_, value): Decision => {
    const at = Math.floor((SPAN * value) / (CLIENTS * CALLS));
    return { kind: "command", at, client: value % CLIENTS, operations: [{ type: "put", key: value, value }] };
  });
  const { protocol, n, delays, historySlots } = planOf(subject, seed);
  const { finding, tally } = playPlan(subject, {
    protocol,
    n,
    seed,
    delays,
    historySlots,
    parameters: {},
    overTheWire: false,
    latency: { min: 5_000, max: 5_001 },
    retryMicros: SECOND,
    homes: Array.from({ length: CLIENTS }, () => 1),
    troubleMicros: SPAN,
    decisions: [...calls, ...faults],
  });
  expect(finding).toBeNull();
  return calls.length - tally.get("answered requests");
}

test.each([1, 2])("lost messages make no call fail or execute out of order: seed %i", (seed) => {
  expect(failuresUnder(seed, [{ kind: "loss", from: 0, until: SPAN, rate: 0.1, seed }])).toBe(0);
});

test.each<Decision>([
  { kind: "pause", replica: 1, at: SECOND, forMicros: 4.5 * SECOND },
  { kind: "crash", replica: 1, at: SECOND, downMicros: 2 * SECOND, boundary: null, kept: 0 },
])("a coordinator's $kind makes no call fail or execute out of order", (fault) => {
  expect(failuresUnder(1, [fault])).toBe(0);
});
