import { expect, test } from "vitest";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { UNMEASURED_LINKS } from "../../../kernel/peer-links.ts";
import { defaultParameters } from "../../../parameters.ts";
import { BlockedExecution } from "./blocked-execution.ts";

/** What a replica of three does when `slots` slots of D-instance 2 each block execution for `millis`. */
function reactions({
  slots = 20,
  millis = 150,
  stepDelay = 0,
  areLinksFull = false,
  keepsPace = true,
  othersWait = true,
  holders = [2],
}) {
  let now = 0;
  const done = new Set<string>();
  const execution = new BlockedExecution({
    ...{
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3),
      port: { setTimer: () => {} },
      timer: 1,
    },
    transit: {
      links: { ...UNMEASURED_LINKS, now: () => now },
      roundTrip: 1_000,
      stepDelay,
      areLinksFull,
      isSending: () => true,
      keepsPace: () => keepsPace,
    },
    areOthersWaiting: () => othersWait,
    pull: (instance) => done.add(`pull ${instance}`),
    complain: (instance) => done.add(`complain ${instance}`),
  });
  for (const peer of holders) execution.onStatus(peer, [0, 0, slots]);
  for (let seq = 1; seq <= slots; seq += 1) {
    execution.onBlocked({ type: "reference", instance: 2, seq });
    now += millis * 1_000;
    execution.onTimer();
    execution.onDecided(2, seq);
  }
  expect([execution.isBlocking(1), execution.isBlocking(2)]).toEqual([false, done.size > 0]);
  now += 30e6;
  expect(execution.isBlocking(2)).toBe(false);
  return [...done];
}

test.each([
  ["one short wait", { slots: 1 }, []],
  ["a few short waits", { slots: 3 }, ["pull 2"]],
  ["many short waits", {}, ["pull 2", "complain 2"]],
  ["waits for slots that a correct peer has", { holders: [0, 2] }, ["pull 2"]],
  ["waits of the usual length", { slots: 500, millis: 15 }, []],
  ["waits on busy processors", { stepDelay: 200_000 }, []],
  ["waits on full links", { areLinksFull: true }, []],
  ["a trickle on full links", { areLinksFull: true, keepsPace: false }, ["pull 2"]],
  ["waits that delay nobody else", { othersWait: false }, []],
])("%s", (_, options, expected) => {
  expect(reactions(options)).toEqual(expected);
});
