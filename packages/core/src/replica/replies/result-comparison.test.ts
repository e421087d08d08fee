import { expect, test } from "vitest";
import type { Effect } from "../../effects/effects.ts";
import { Port } from "../../effects/port.ts";
import { FaultModel } from "../../kernel/fault-model.ts";
import { ROOT } from "../../kernel/ids.ts";
import { ExecSig } from "../../wire/peers/messages.ts";
import { ASKED_ENTRIES_MAX, ResultsAnswer, ResultsAsk } from "../../wire/peers/result-messages.ts";
import { Disagreement } from "../base/disagreement.ts";
import { ResultComparison } from "./result-comparison.ts";

/** Replica 0 of 7, with f = 2, after it has executed some slots. */
function open(slots: number) {
  const effects: Effect[] = [];
  const comparison = new ResultComparison({
    faults: FaultModel.byzantine(7),
    slotsBefore: 0,
    executed: () => slots,
    port: new Port({ push: (effect) => void effects.push(effect) }, ROOT),
    hasProofs: false,
    lastCalls: () => ({ requests: [], checksums: [5] }),
  });
  for (let seq = 1; seq <= slots; seq += 1) comparison.onExecuted({ seq, entry: 0 }, "a".repeat(32));
  const answer = (from: number, seq: number, root?: number): void => {
    const other = root === undefined ? null : { root, checksums: [] };
    comparison.onAnswer(from, new ResultsAnswer({ seq, entry: 0, other }));
  };
  const sent = () => effects.splice(0).flatMap((effect) => ("message" in effect ? [effect.message] : []));
  return { comparison, answer, sent };
}

test("f peers stop no replica, however often they object, and one more with the same results does", () => {
  const { answer } = open(2);
  for (const root of [7, 8, 8])
    for (const seq of [1, 2, 3]) for (const liar of [1, 2]) answer(liar, seq, root);
  answer(3, 1, 9);
  expect(() => answer(4, 1, 8)).toThrow(Disagreement);
});

test("f peers that agree with a wrong result do not hide it", () => {
  const { answer } = open(1);
  for (const liar of [1, 2, 1, 2]) answer(liar, 1);
  for (const peer of [3, 4]) answer(peer, 1, 8);
  expect(() => answer(5, 1, 8)).toThrow(Disagreement);
});

test("false shares stop no replica, and cause at most one immediate question", () => {
  const share = new ExecSig({ seq: 1, entry: 0, root: "b".repeat(32), share: new Uint8Array(0) });
  const { comparison, sent } = open(1);
  for (let count = 0; count < 4; count += 1) comparison.onOtherRoot(share);
  expect(sent()).toHaveLength(1);
});

test("a replica asks until n − f − 1 peers have compared all entries", () => {
  const last = ASKED_ENTRIES_MAX + 1;
  const { comparison, answer, sent } = open(last);
  comparison.tick();
  expect(sent()).toMatchObject([{ entries: { length: ASKED_ENTRIES_MAX } }]);
  for (const peer of [1, 2, 3, 4]) answer(peer, ASKED_ENTRIES_MAX);
  for (const peer of [1, 2, 3]) answer(peer, last);
  comparison.renew();
  expect(sent()).toMatchObject([{ entries: [{ seq: last }] }, { entries: [{ seq: last }] }]);
  answer(4, last);
  comparison.renew();
  expect(sent()).toEqual([]);
});

test("a peer objects to no entry that it has forgotten, and confirms none that it has not executed", () => {
  const { comparison, sent } = open(9_000);
  comparison.renew();
  comparison.onAsk(1, new ResultsAsk({ entries: [1, 9_001].map((seq) => ({ seq, entry: 0, root: 7 })) }));
  expect(sent()).toMatchObject([{ seq: 1, other: null }]);
});
