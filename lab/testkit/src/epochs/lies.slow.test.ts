import { planOf, playPlan, subjectOf } from "@destiny/check/campaign/subject";
import type { Decision } from "@destiny/check/plan/decisions";
import type { ChangeType, Sabotage } from "@destiny/check/plan/epoch-decisions";
import { expect, test } from "vitest";

// Each test plays changes of epoch with one kind of lie and no other fault, under all oracles of the checker.

const SECOND = 1_000_000;
const SPAN = 4 * SECOND;

function change(type: ChangeType, at: number, requiresAll = false): Decision {
  return { kind: "change", at, type, position: 2, prelude: null, isLoaded: true, requiresAll, traitor: null };
}

/** Replica 0 is the first primary of every epoch. */
function saboteur(sabotage: Sabotage): Decision {
  return { kind: "sabotage", replica: 0, sabotage };
}

/** Fails at a violation. Returns how often each fault and each counted step has happened. */
function play(protocol: string, decisions: readonly Decision[], applications = false) {
  const subject = subjectOf({ protocol, n: 4, slow: 0 });
  const { n, seed, delays, historySlots } = planOf(subject, 1);
  const calls = Array.from({ length: 40 }, (_, value): Decision => {
    const operations = [{ type: "put", key: value, value }] as const;
    return { kind: "command", at: (SPAN * value) / 40, client: value % 2, operations };
  });
  const { finding, tally } = playPlan(subject, {
    protocol,
    n,
    seed,
    delays,
    historySlots,
    overTheWire: false,
    changes: true,
    ...(applications && { applications }),
    parameters: applications ? { replies: "proven" } : {},
    latency: { min: 5_000, max: 5_001 },
    retryMicros: SECOND,
    homes: [0, 1],
    troubleMicros: SPAN,
    decisions: [...calls, ...decisions],
  });
  expect(finding).toBeNull();
  return { ...tally.counts, ...tally.faults };
}

test.each(["single-hybster", "single-pbft", "destiny"])(
  "a primary that proposes old requests in place of Ready does not block a change: %s",
  (protocol) => {
    const changes = [change("administrators", SECOND / 2), change("upgrade", 2 * SECOND)];
    const faults = play(protocol, [...changes, saboteur("censors Ready")]);
    expect(faults["old request in place of Ready"]).toBeGreaterThan(0);
  },
);

test("a member that withholds Ready delays a change until the operator no longer requires that member", () => {
  const faults = play("destiny", [change("add", SECOND, true), saboteur("withholds Ready")]);
  expect(faults["withheld Ready"]).toBe(1);
});

test("a former member gets no answer to the frames that it goes on sending", () => {
  const faults = play("destiny", [change("rotate", 2 * SECOND), { kind: "retired-keys" }]);
  expect(faults["frame under a retired key"]).toBeGreaterThan(0);
});

test("false clocks, bursts and false answers to reads mislead nobody after a change", () => {
  const liars: Decision[] = [
    { kind: "lying-clock", replica: 1, lie: "bursting", seed: 1 },
    { kind: "lying-events", replica: 1, seed: 1 },
    ...Array.from(
      { length: 12 },
      (_, seed): Decision => ({ kind: "reader", at: 2 * SECOND, key: "", isPrefix: true, seed }),
    ),
  ];
  const writes = Array.from({ length: 10 }, (_, value): Decision => {
    // The store has events once an operation, such as a range, has needed revisions.
    const success = [
      { type: "range", key: "t", limit: 1 },
      { type: "put", key: "t0", value, leased: false },
    ] as const;
    const action = { type: "transaction", compare: [], success, failure: [] } as const;
    const operations = [{ type: "store", action, withReceipt: true }] as const;
    return { kind: "command", at: (SPAN * value) / 10, client: 0, operations };
  });
  const faults = play("destiny", [change("replace", 0), ...liars, ...writes], true);
  expect(faults["lying read signer"]).toBe(2);
  expect(faults["lying event source"]).toBeGreaterThan(0);
  expect(faults["event pages"]).toBeGreaterThan(0);
});
