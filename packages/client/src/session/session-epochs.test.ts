import { FaultModel } from "@destiny/core/kernel/fault-model";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";

/** A session that has had a reply, and has two requests in flight. */
function busy() {
  const stage = new SessionStage(3);
  stage.begin();
  stage.submit(0);
  stage.reply(0, stage.cluster.proven(stage.takeRequest()));
  const ticket = stage.submit(1);
  const older = stage.takeRequest();
  stage.submit(2);
  return { stage, ticket, older, younger: stage.takeRequest() };
}

test("in the next epoch every replica gets the same signed requests as soon as its link is up, oldest first", () => {
  const { stage, older, younger } = busy();
  stage.follow({ epoch: 1, faults: FaultModel.hybrid(5) });
  expect(stage.dialled).toEqual([0, 1, 2, 3, 4]);
  expect(stage.session.coordinator).toBeNull();
  for (const replica of [4, 1]) {
    stage.up(replica, 3);
    const sent = stage.takeRequests().map(({ to, request }) => [to, request.bytes]);
    expect(sent).toEqual([older, younger].map(({ bytes }) => [replica, bytes]));
  }
});

test("plain replies of two epochs are not counted together", () => {
  const { stage, ticket, older } = busy();
  stage.reply(0, stage.cluster.plain(older));
  stage.follow({ epoch: 1 });
  stage.reply(1, stage.cluster.plain(older));
  expect(stage.outcome(ticket)).toBeUndefined();
  stage.reply(0, stage.cluster.plain(older));
  expect(stage.outcome(ticket)?.ok).toBe(true);
});

test("plain replies agree although their times differ", () => {
  const { stage, ticket, older } = busy();
  for (const order of [0, 1]) {
    const times = { admission: 1, order, execution: 3, run: 3, longRuns: undefined };
    stage.reply(order, { ...stage.cluster.plain(older), times });
  }
  expect(stage.outcome(ticket)?.ok).toBe(true);
});

test("refusals of two epochs are not counted together, so one faulty member with two positions has no request signed again", () => {
  const { stage, older, younger } = busy();
  stage.reply(2, stage.cluster.refusal(older, RefusalCode.Superseded));
  stage.follow({ epoch: 1 });
  stage.up(1, 1);
  stage.reply(1, stage.cluster.refusal(older, RefusalCode.Superseded));
  expect(stage.takeRequests().filter(({ request }) => request.timestamp > younger.timestamp)).toEqual([]);
});

test("a proof that is being verified while the epoch changes still settles its request", () => {
  const { stage, ticket, older } = busy();
  stage.session.receive(0, stage.cluster.proven(older), stage.now);
  stage.follow({ epoch: 1 });
  stage.prove();
  expect(stage.outcome(ticket)?.ok).toBe(true);
});
