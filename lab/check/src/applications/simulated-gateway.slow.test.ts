import { PollAnswer } from "@destiny/core/wire/peers/poll-messages";
import { expect, test } from "vitest";
import { planOf, subjectOf } from "../campaign/subject.ts";
import type { Harness } from "../harness/harness.ts";
import type { Decision } from "../plan/decisions.ts";
import { run } from "../run/run.ts";

const SECOND = 1_000_000;
const CUT_OFF = 1;
const LIAR = 2;

/** The liar names the first slot in all its replies, which would let a read pass its barrier too early. */
function lieAboutPositions(harness: Harness): [] {
  harness.interferences.push(({ self }, effect) => {
    if (self !== LIAR || effect.type !== "reply" || effect.reply.type === "refusal") return null;
    return [{ type: "reply", reply: { ...effect.reply, seq: 1, entry: 0 } }];
  });
  return [];
}

test.each([
  ["destiny", 5, "proven"],
  ["dqhybster", 5, "plain"],
] as const)(
  "%s: a replica that is cut off answers no stale read, although a peer lies about positions",
  (name, n, replies) => {
    const subject = subjectOf({ protocol: name, n, slow: 0, applications: true });
    const others = Array.from({ length: n }, (_, self) => self).filter((self) => self !== CUT_OFF);
    const blocked = others.flatMap((other) => [[CUT_OFF, other] as const, [other, CUT_OFF] as const]);
    const puts = Array.from({ length: 20 }, (_, value): Decision => {
      const operations = [{ type: "put", key: 0, value }] as const;
      return { kind: "command", at: (value * SECOND) / 5, client: 0, operations };
    });
    const decisions: Decision[] = [
      ...puts,
      { kind: "gateway", home: CUT_OFF, client: 1, seed: 1 },
      { kind: "gateway", home: CUT_OFF, client: 0, seed: 2 },
      { kind: "partition", shape: "isolated", blocked, flapMicros: 0, from: SECOND, until: 3 * SECOND },
      { kind: "lying-events", replica: LIAR, seed: 1 },
    ];
    const setup = { homes: [0, LIAR], troubleMicros: 4 * SECOND, parameters: { replies } };
    const plan = { ...planOf(subject, 1), ...setup, decisions };
    const { finding, tally } = run({ plan, protocol: subject.protocol, watchers: lieAboutPositions });
    expect(finding).toBeNull();
    for (const count of [
      "linearizable reads: answered",
      "linearizable reads: needs order",
      "local reads: answered",
    ])
      expect(tally.get(count), count).toBeGreaterThan(3);
  },
);

test("a read does not use an earlier barrier that a replica executed just before it was cut off", () => {
  const subject = subjectOf({ protocol: "destiny", n: 3, slow: 0, applications: true });
  const blocked = [0, 2].flatMap((other) => [[CUT_OFF, other] as const, [other, CUT_OFF] as const]);
  const rounds = Array.from({ length: 12 }, (_, round): Decision[] => {
    const from = round * SECOND + SECOND / 10;
    const put = (at: number): Decision => {
      return { kind: "command", at, client: 0, operations: [{ type: "put", key: 0, value: at }] };
    };
    const cut = { blocked, flapMicros: 0, from, until: from + SECOND / 10 };
    return [put(round * SECOND), put(from), { kind: "partition", shape: "isolated", ...cut }];
  });
  const gateway: Decision = { kind: "gateway", home: CUT_OFF, client: 1, seed: 1 };
  const setup = { homes: [0, 0], troubleMicros: 12 * SECOND, latency: { min: 500, max: 1_000 } };
  const parameters = { replies: "proven" } as const;
  const plan = { ...planOf(subject, 1), ...setup, parameters, decisions: [...rounds.flat(), gateway] };
  const { finding, tally } = run({ plan, protocol: subject.protocol });
  expect(finding).toBeNull();
  expect(tally.get("linearizable reads: answered")).toBeGreaterThan(12);
});

const ROUNDS = 8;
const ROUND = 3 * SECOND;
/**
 * When the last write of a round is submitted. The earlier writes let the gateway find that polls are faster.
 */
const LAST_WRITE = 2.5 * SECOND;

/** During the last write of each round, the gateway's replica gets only answers to polls. */
function hideLastWrites(harness: Harness): [] {
  harness.interferences.push(({ self }, effect) => {
    const { now } = harness.world.engine;
    if (now > ROUNDS * ROUND || now % ROUND < LAST_WRITE || now % ROUND > LAST_WRITE + SECOND / 10)
      return null;
    if (effect.type === "send")
      return effect.to === CUT_OFF && !(effect.message instanceof PollAnswer) ? [] : null;
    if (effect.type !== "broadcast" || self === CUT_OFF) return null;
    return [{ ...effect, type: "send", to: self === LIAR ? 0 : LIAR }];
  });
  return [];
}

/**
 * Only replica 0 and the liar execute the last write of each round. `trouble` gets the time of that write.
 */
function expectFreshReads(trouble: (at: number) => Decision): void {
  const subject = subjectOf({ protocol: "destiny", n: 3, slow: 0, applications: true });
  const rounds = Array.from({ length: ROUNDS }, (_, round): Decision[] => {
    const last = round * ROUND + LAST_WRITE;
    const puts = Array.from({ length: 6 }, (_, before): Decision => {
      const at = last - (before * SECOND) / 10;
      return { kind: "command", at, client: 0, operations: [{ type: "put", key: 0, value: at }] };
    });
    return [...puts.reverse(), trouble(last)];
  });
  const decisions: Decision[] = [
    ...rounds.flat(),
    { kind: "gateway", home: CUT_OFF, client: 1, seed: 1 },
    { kind: "lying-events", replica: LIAR, seed: 1 },
  ];
  const setup = { homes: [0, 0], troubleMicros: ROUNDS * ROUND, latency: { min: 500, max: 1_000 } };
  const plan = { ...planOf(subject, 1), ...setup, parameters: { replies: "proven" } as const, decisions };
  const { finding, tally } = run({ plan, protocol: subject.protocol, watchers: hideLastWrites });
  expect(finding).toBeNull();
  expect(tally.get("polls")).toBeGreaterThan(ROUNDS);
}

test("a poll does not end with the answer of a liar who hides a write, while the only other witness is cut off", () => {
  const cut = { kind: "partition", shape: "one-way", blocked: [[0, CUT_OFF]], flapMicros: 0 } as const;
  expectFreshReads((from) => ({ ...cut, from, until: from + SECOND / 10 }));
});

test("a poll does not believe the only correct witness of a write, if that witness has restarted since", () => {
  const boundary = { effect: "reply", count: 1, side: "after" } as const;
  expectFreshReads((at) => ({ kind: "crash", replica: 0, at, boundary, downMicros: 100, kept: 0 }));
});
