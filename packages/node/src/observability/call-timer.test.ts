import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { NO_OCCASION } from "@destiny/core/replica/execution/invocation/occasion";
import {
  encodeKeyedCommand,
  LIBRARY_FINGERPRINT,
} from "@destiny/core/replica/state/idempotency/keyed-command";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import type { PlainReply } from "@destiny/core/wire/clients/reply";
import { type ReplyTimes, timingOf } from "@destiny/core/wire/clients/reply-times";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBundle } from "@destiny/core/wire/clients/unanimous-reads";
import { toHex } from "@destiny/core/wire/hex";
import { bytes, digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test, vi } from "vitest";
import { CallTimer, TIMED_LIMITS } from "./call-timer.ts";
import { SlowCallLog } from "./slow-call-log.ts";

const CALLER = digest("caller");
const CLIENT = CALLER + digest("session");

const call = (name: string, kind: OperationKind = OperationKind.Command): Uint8Array =>
  encodeOperation(kind, encodeJson([name, "a secret"]));
const idOf = (name: string): string => callIdOf(toHex(CALLER), call(name).subarray(1));
const requestOf = (operations: Uint8Array[], timestamp = 1, client = CLIENT): Request =>
  Request.create({ client, timestamp, operations }, hash, () => bytes(64, 0));

/** A timer with a clock that the test moves. */
function scene() {
  const log = vi.fn();
  let now = 0;
  const timer = new CallTimer(new SlowCallLog(log), () => now);
  const { onCall } = timer.observing({ onCall() {} });
  const wait = (millis: number): void => {
    now += millis;
  };
  /** Runs calls of a request, each for its time. */
  const run = (request: Request, runs: Record<string, number>): void => {
    timer.runOf(request)?.onRunning(CALLER, request.count);
    for (const [name, millis] of Object.entries(runs)) {
      wait(millis);
      const usage = { name, millis, rowsRead: 0, workShare: 0 };
      const outcome = { ok: true, result: bytes(0, 0) } as const;
      onCall?.({
        operation: call(name),
        occasion: { ...NO_OCCASION, caller: CALLER },
        outcome,
        error: null,
        usage,
      });
    }
    timer.runOf(request)?.onStopped();
  };
  const answer = ({ client, timestamp, digest }: Request): ReplyTimes | undefined =>
    (
      timer.timedReply({
        type: "plain",
        client,
        timestamp,
        digest,
        seq: 1,
        entry: 0,
        results: [],
      }) as PlainReply
    ).times;
  /** Takes a request through all stages. */
  const serve = (request: Request, orderMillis: number, runs: Record<string, number> = {}) => {
    timer.onArrived(request);
    wait(orderMillis);
    run(request, runs);
    return answer(request);
  };
  return { timer, log, wait, run, answer, serve, lines: () => log.mock.calls.map(([, , fields]) => fields) };
}

test.each([CLIENT, CALLER])(
  "each stage of a request counts for one of the four times, and the log has them",
  (client) => {
    const { timer, log, wait, run, answer } = scene();
    const request = requestOf([call("pay")], 1, client);
    const ask = { client, isOverdue: false, requests: [], uploadBytes: 9 };
    timer.onInquiry(ask);
    wait(400);
    timer.onInquiry(ask);
    timer.onArrived(request);
    wait(50);
    timer.onArrived(request);
    timer.onTaken([request]);
    wait(30);
    timer.onOrdered([request]);
    wait(200);
    run(request, { pay: 2 });
    wait(300);
    run(request, { pay: 5 });
    wait(100);
    timer.onFinished([{ request }]);
    wait(4);

    const timing = { admissionMillis: 450, orderMillis: 34, turnMillis: 600, runMillis: 7 };
    expect(timingOf(answer(request)!, idOf("pay"))).toEqual(timing);
    expect(answer(request)).toBeUndefined();
    expect(log.mock.calls).toEqual([
      ["info", "slow call", { callId: idOf("pay"), command: "pay", caller: toHex(CALLER), ...timing }],
    ]);
  },
);

test("a wait for a credit that has ended, or is no longer renewed, counts for no later request", () => {
  const { timer, wait, serve } = scene();
  const ask = (uploadBytes: number) =>
    timer.onInquiry({ client: CLIENT, isOverdue: false, requests: [], uploadBytes });
  for (const end of [() => ask(0), () => timer.sweep(), () => serve(requestOf([call("pay")]), 0)]) {
    ask(9);
    wait(20_000);
    end();
    expect(serve(requestOf([call("pay")]), 0)?.admission).toBe(0);
  }
});

test("the costly call of a bundle has the run, the others wait for their turn, and the log names it first", () => {
  const { serve, lines, timer, log } = scene();
  const cheap = Array.from({ length: 20 }, (_, index) => [`cheap${index}`, 0.2] as const);
  const runs = Object.fromEntries([...cheap, ["costly", 1_500]]);
  const times = serve(requestOf(Object.keys(runs).map((name) => call(name))), 0, runs)!;
  expect(timingOf(times, idOf("costly"))).toMatchObject({ turnMillis: 4, runMillis: 1_500 });
  expect(timingOf(times, idOf("cheap3"))).toMatchObject({ turnMillis: 1_503.8, runMillis: 0.2 });
  expect([lines().length, lines()[0].command]).toEqual([10, "costly"]);

  serve(requestOf([call("late")], 2), 1_000);
  timer.sweep();
  expect(log).toHaveBeenLastCalledWith("info", expect.stringContaining("omitted"), { count: 12 });
  serve(requestOf([call("late")], 3), 1_000);
  serve(requestOf([call("prompt")], 4), 999);
  expect(lines().slice(11)).toMatchObject([{ command: "late" }]);
});

test("the log has the client's id of a call with a key or for a receipt, and nothing of a barrier", () => {
  const { serve, lines } = scene();
  const fields = {
    key: bytes(16, 1),
    former: [],
    keepSeconds: 60,
    notAfter: 1,
    fingerprint: LIBRARY_FINGERPRINT,
  };
  const keyed = encodeKeyedCommand({ ...fields, body: call("pay").subarray(1) });
  const forReceipt = [call("pay"), keyed].map((each) => encodeOperation(OperationKind.Receipt, each));
  serve(
    requestOf([keyed, ...forReceipt, call("pay", OperationKind.Read), Uint8Array.of(OperationKind.Barrier)]),
    1_000,
  );
  expect(lines().map(({ callId }) => callId)).toEqual(Array(4).fill(idOf("pay")));
});

test("a replica that answers a request that it has never got says only what it has seen", () => {
  const { timer, run, answer, lines } = scene();
  const request = requestOf([call("pay")]);
  const execute = (): ReplyTimes | undefined => {
    timer.onOrdered([request]);
    run(request, { pay: 2_000 });
    return answer(request);
  };
  expect(execute()).toBeUndefined();
  timer.answersAll = true;
  expect(timingOf(execute()!, idOf("pay"))).toStrictEqual({ turnMillis: 0, runMillis: 2_000 });
  expect(lines()).toEqual([]);
});

test("the wait for the members' vouches is the order of a read", () => {
  const { timer, wait, lines } = scene();
  const reply = vi.fn();
  const queries = [call("balance", OperationKind.Query)];
  const request = encodeBundle({ epoch: 0, nonce: bytes(16, 0), needsPosition: false, queries });
  const read = timer.timedBundle({ client: CALLER, topic: ReadTopic.Unanimous, request, reply });
  read.observer?.onRunning(CALLER, 1);
  wait(3);
  read.observer?.onStopped();
  wait(1_200);
  read.reply({ question: request, answer: request, certificate: request });
  const timing = { admissionMillis: 0, orderMillis: 1_200, turnMillis: 0, runMillis: 3 };
  expect(timingOf(reply.mock.lastCall?.[0].times, idOf("balance"))).toEqual(timing);
  expect(lines()).toMatchObject([{ callId: idOf("balance"), ...timing }]);
});

test("requests without an answer are forgotten by their age and their bytes", () => {
  const { timer, wait } = scene();
  const large = new Uint8Array(1_000_000);
  const count = Math.ceil(TIMED_LIMITS.bytes / large.length);
  const requests = Array.from({ length: count }, (_, index) => requestOf([large], index + 1));
  const kept = (): boolean[] =>
    [requests[0]!, requests.at(-1)!].map((each) => timer.runOf(each) !== undefined);
  for (const request of requests) timer.onArrived(request);
  timer.sweep();
  expect(kept()).toEqual([false, true]);
  wait(TIMED_LIMITS.millis);
  timer.sweep();
  expect(kept()).toEqual([false, false]);
});
