import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";
import { SupersededError } from "../client-errors.ts";
import { TICKS_PER_MILLI } from "./requests/timestamps.ts";

// A client whose clock is wrong, or was when its key was last used.

const in2026 = Date.UTC(2026, 0, 1) * TICKS_PER_MILLI;
const in2106 = Date.UTC(2106, 0, 1) * TICKS_PER_MILLI;

/** A client whose clock has just started at 1970. Only the first replica is linked. */
function reset(): SessionStage {
  const stage = new SessionStage(3, {}, () => 1000);
  stage.session.start(stage.now);
  return stage;
}

test.each([
  ["a clock that starts at 1970", in2026],
  ["one command sent in 2106", in2106],
])("after %s a client goes on at once from what the cluster knows", (_, latest) => {
  const stage = reset();
  stage.notice(0, latest);
  stage.up(0, 0);
  const ticket = stage.submit(1);
  // One replica's statement proves nothing, and an old timestamp is not worth sending: the others are asked.
  expect([stage.takeRequests(), stage.dialled]).toEqual([[], [0, 1, 2]]);
  stage.notice(1, latest);
  const request = stage.takeRequest();
  expect(request.timestamp).toBe(latest + 1);
  stage.reply(0, stage.cluster.proven(request));
  expect(stage.outcome(ticket)?.ok).toBe(true);
});

test("a client whose clock is right waits for nobody", () => {
  const stage = new SessionStage(3, {}, () => Date.UTC(2026, 0, 2));
  stage.session.start(stage.now);
  stage.notice(0, in2026);
  stage.up(0, 0);
  stage.submit(1);
  expect(stage.takeRequests()).toHaveLength(1);
  expect(stage.dialled).toEqual([0]);
});

test("an idle client asks the other replicas again when its coordinator reports a higher floor", () => {
  const stage = reset();
  for (const from of [0, 1]) stage.notice(from, 0);
  stage.up(0, 0);
  stage.notice(0, in2026);
  expect(stage.dialled).toEqual([0, 1, 2]);
});

test("a liar can neither use up a client's timestamps nor hold it back for long", () => {
  const stage = reset();
  stage.notice(0, 2 ** 48 - 1);
  stage.up(0, 0);
  stage.submit(1);
  expect(stage.takeRequests()).toEqual([]);
  stage.pass(1000);
  expect(stage.takeRequest().timestamp).toBe(1000 * TICKS_PER_MILLI);

  const honest = reset();
  honest.notice(0, 2 ** 48 - 1);
  honest.notice(1, 0);
  honest.up(0, 0);
  honest.submit(1);
  expect(honest.takeRequest().timestamp).toBe(1000 * TICKS_PER_MILLI);
});

test("if the clock turns out to be behind only when a request is refused, the next one is right", () => {
  const stage = new SessionStage(3, {}, () => 1000);
  stage.begin();
  stage.submit(1);
  const early = stage.takeRequest();
  for (const from of [0, 2]) {
    stage.notice(from, in2106);
    stage.reply(from, stage.cluster.refusal(early, RefusalCode.TimestampUsed));
  }
  expect(stage.takeRequest().timestamp).toBe(in2106 + 1);
});

test("nonces of reassignment requests come after what has passed, too", () => {
  const stage = new SessionStage(3, {}, () => 1000);
  stage.begin();
  for (const from of [0, 1, 2]) stage.notice(from, in2106);
  stage.submit(1);
  stage.pass(4000);
  const [reassignment] = stage.reassignmentsIn(stage.takeSent());
  expect(reassignment?.assign.nonce).toBeGreaterThan(in2106);
});

test("a key that has no timestamps left says so", () => {
  const stage = new SessionStage(3, {}, () => 1000);
  stage.begin();
  for (const from of [0, 1]) stage.notice(from, 2 ** 48 - 1);
  expect(stage.error(stage.submit(1))).toBeInstanceOf(SupersededError);
});
