import type { Request } from "@destiny/core/wire/clients/request";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";
import { DeadlineError } from "../client-errors.ts";

/** A session that has had its first reply, and may therefore have several requests in flight. */
function begin(wallMillis?: () => number): SessionStage {
  const stage = new SessionStage(3, {}, wallMillis);
  stage.begin(0);
  stage.submit(0);
  stage.reply(0, stage.cluster.proven(stage.takeRequest()));
  return stage;
}

function call(stage: SessionStage, deadlineMillis?: number): { ticket: number; request: Request } {
  return { ticket: stage.submit(1, deadlineMillis), request: stage.takeRequest() };
}

test("each request names the newest one in flight", () => {
  const stage = begin();
  const requests = [call(stage), call(stage), call(stage)].map(({ request }) => request);
  expect(requests.map(({ predecessor }) => predecessor)).toEqual([
    0,
    requests[0]?.timestamp,
    requests[1]?.timestamp,
  ]);
});

test("a request whose deadline has passed is repeated while a later request names it, and settles once", () => {
  const stage = begin();
  const first = call(stage, 10);
  const second = call(stage);
  stage.pass(1_000);
  expect(stage.takeRequests().map(({ request }) => request.digest)).toEqual([
    first.request.digest,
    second.request.digest,
  ]);
  for (const { request } of [first, second]) stage.reply(0, stage.cluster.proven(request));
  expect(stage.settled.get(first.ticket)).toEqual([{ ok: false, error: expect.any(DeadlineError) }]);
  expect(stage.outcome(second.ticket)?.ok).toBe(true);
});

test("requests that no caller waits for are not repeated, and not named", () => {
  const stage = begin();
  const first = call(stage);
  call(stage, 20);
  stage.session.cancel(first.ticket, new Error("aborted"), stage.now);
  stage.pass(5_000);
  expect(stage.takeRequests()).toEqual([]);
  expect(call(stage).request.predecessor).toBe(0);
});

test("a call waits for a predecessor that is too old to be named", () => {
  let millis = 1_000;
  const stage = begin(() => millis);
  const first = call(stage);
  millis += 9_000;
  stage.submit(2);
  expect(stage.takeRequests()).toEqual([]);
  stage.reply(0, stage.cluster.proven(first.request));
  expect(stage.takeRequest()).toMatchObject({ predecessor: 0, operations: [Uint8Array.of(2)] });
});
