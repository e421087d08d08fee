import { REAL_TIMING } from "@destiny/system/time/running-time";
import { expect, test } from "vitest";
import type { Executed } from "../proofs/verified-reply.ts";
import { Ranking } from "../ranking/ranking.ts";
import type { ExecuteOptions } from "./calls.ts";
import { SpareSessions } from "./spare-sessions.ts";

const MAIN = -1;

function stage(replicas = 7) {
  const timers = new Set<() => void>();
  class Countdown {
    readonly stop: () => void;
    constructor(_: number, callback: () => void) {
      timers.add(callback.bind(null));
      this.stop = () => timers.clear();
    }
  }
  const sent = new Map<
    number,
    { answer(): void; fail(error: Error): void; signal: AbortSignal | undefined }
  >();
  const state = { coordinator: 5, mayRepeat: true, closed: [] as number[] };
  const open = (position: number) => ({
    close: () => void state.closed.push(position),
    execute: (_: Uint8Array, { signal }: ExecuteOptions) =>
      new Promise<Executed>((resolve, fail) => {
        sent.set(position, { answer: () => resolve({ position } as Executed), fail, signal });
      }),
  });
  const source = { candidates: () => new Ranking(replicas).besides(state.coordinator), open };
  const sessions = new SpareSessions(open(MAIN), source, { ...REAL_TIMING, Countdown });
  /** Makes a call, and lets all of its timers expire. */
  const callLate = (sequencing: object = { mayRepeat: () => state.mayRepeat }) => {
    const call = sessions.execute(new Uint8Array(1), { deadlineMillis: 1, sequencing });
    for (const expire of timers) expire();
    return call.then(({ position }) => position);
  };
  return { sessions, sent, state, timers, callLate };
}

test("a late call goes to the next three coordinators, and the first reply counts", async () => {
  const { sent, timers, callLate } = stage();
  const call = callLate();
  expect([...sent.keys()]).toEqual([MAIN, 6, 0, 1]);
  sent.get(6)?.fail(new Error("refused"));
  sent.get(0)?.answer();
  expect([await call, timers.size]).toEqual([0, 0]);
});

test.each([
  ["a call that must execute once", 7, { isUrgent: true }],
  ["a call to a cluster without sessions", 0, undefined],
])("%s is not repeated", (_, replicas, sequencing) => {
  const { sent, callLate } = stage(replicas);
  void callLate(sequencing);
  expect([...sent.keys()]).toEqual([MAIN]);
});

test("a repeat that a later call may have overtaken does not answer the call", async () => {
  const { sent, state, callLate } = stage();
  const call = callLate();
  state.mayRepeat = false;
  sent.get(6)?.answer();
  await new Promise(setImmediate);
  sent.get(MAIN)?.answer();
  expect(await call).toBe(MAIN);
});

test("a connection keeps at most three further sessions, and closes them", async () => {
  const { sessions, sent, state, callLate } = stage();
  for (state.coordinator of [0, 2]) await Promise.all([callLate(), sent.get(MAIN)?.answer()]);
  expect(state.closed).toEqual([1, 2]);
  sessions.close();
  expect(state.closed).toEqual([1, 2, 3, 4, 5]);
});

test("the repeats have a signal of their own, which cancels them when the call ends", async () => {
  const { sent, callLate } = stage();
  const call = callLate();
  const aborted = () => [6, 0, 1].map((replica) => sent.get(replica)?.signal?.aborted);
  expect(aborted()).toEqual([false, false, false]);
  sent.get(MAIN)?.answer();
  await call;
  expect(aborted()).toEqual([true, true, true]);
});
