import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { CreditStage } from "@destiny/testkit/client/credit-stage";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";

// A client whose coordinator crashed, moved away, or was replaced (dqbft.md 4.1 and H25).

function asked(n: number, coordinator = 0): { stage: SessionStage; request: Request; ticket: number } {
  const stage = new SessionStage(n);
  stage.begin(coordinator);
  const ticket = stage.submit(1);
  return { stage, request: stage.takeRequest(), ticket };
}

test("H25: a coordinator that enough replicas say is away is left at once, for one that is not", () => {
  const stage = new CreditStage(5);
  const request = stage.send();
  const away = (from: number): void => stage.reply(from, stage.cluster.noHome(request, 0, [0, 1, 3, 4]));
  for (const from of [1, 3, 3]) away(from);
  expect(stage.sent).toEqual([]);
  away(4);
  expect([stage.untilMove(), stage.coordinator]).toEqual([0, 2]);
  stage.takeSent();
  // What those say who have not executed the reassignment request changes nothing.
  for (const from of [0, 1, 3]) away(from);
  expect([stage.sent, stage.coordinator]).toEqual([[], 2]);
});

test("H25: fewer replicas than hold a correct one send us nowhere", () => {
  const { stage, request } = asked(5);
  for (let i = 0; i < 20; i += 1) {
    for (const from of [1, 2]) stage.reply(from, stage.cluster.noHome(request, 0, [0]));
  }
  expect(stage.session.coordinator).toBe(0);
  expect(stage.takeRequests()).toEqual([]);
});

test("where all are away, a client asks at a limited pace, and finds the first that returns", () => {
  const stage = new CreditStage(3);
  const request = stage.send();
  stage.down(0);
  let questions = 0;
  for (let step = 0; step < 1_000; step += 1) {
    const { asked: askedReplicas } = stage;
    stage.takeSent();
    for (const from of askedReplicas) {
      questions += 1;
      stage.reply(from, stage.cluster.noHome(request, 0, [0, 1, 2]));
      stage.tell(from, { uploadWait: 1 });
    }
    stage.pass(10);
  }
  expect(questions).toBeLessThan(30);
  // The next reminder wakes the session.
  expect(stage.untilMove()).toBeLessThanOrEqual(8_000);
});

test("who was away once may be asked for again after a reply", () => {
  const stage = new CreditStage(3);
  const request = stage.send();
  for (const from of [2, 0]) stage.reply(from, stage.cluster.noHome(request, 0, [0, 1]));
  expect([stage.untilMove(), stage.coordinator]).toEqual([0, 2]);
  stage.answer(request);
  stage.send();
  expect(stage.untilMove()).toBeLessThan(3_000);
});

test("a client whose clock was set back asks for reassignment with later and later nonces until the cluster listens", () => {
  const { stage } = asked(3);
  const nonces: number[] = [];
  for (let i = 0; i < 18; i += 1) {
    stage.submit(1, 64_000);
    stage.pass(64_000);
    nonces.push(...stage.reassignmentsIn(stage.takeSent()).map(({ assign }) => assign.nonce));
  }
  const first = nonces[0] ?? 0;
  const hour = 3_600_000 * 64;
  expect(Math.max(...nonces) - first).toBeGreaterThan(hour);
  for (const [i, nonce] of nonces.entries()) expect(nonce).toBeGreaterThanOrEqual(nonces[i - 1] ?? 0);
});

test("each primary that a hint names gets everything, however often it changes between replies", () => {
  const stage = new SessionStage(4);
  stage.begin(0);
  for (let i = 0; i < 12; i += 1) {
    const ticket = stage.submit(i);
    const request = stage.takeRequest();
    const old = stage.session.coordinator ?? 0;
    const primary = (old + 1) % 4;
    stage.reply(old, stage.cluster.refusal(request, RefusalCode.NotCoordinator, primary));
    expect(stage.takeSent().map(({ to }) => to)).toEqual([primary]);
    stage.reply(primary, stage.cluster.proven(request));
    expect(stage.outcome(ticket)?.ok).toBe(true);
  }
});

test("a coordinator that comes back without what it had gets everything anew", () => {
  const { stage, request, ticket } = asked(3);
  stage.down(0);
  stage.takeSent();
  for (let i = 0; i < 5; i += 1) {
    stage.up(0, 0);
    expect(stage.takeRequests().map(({ to }) => to)).toEqual([0]);
    stage.down(0);
  }
  stage.reply(2, stage.cluster.proven(request));
  expect(stage.outcome(ticket)?.ok).toBe(true);
});

test("the reminders never end: replicas without notices all get the request again", () => {
  const { stage } = asked(3);
  stage.pass(100_000);
  stage.takeSent();
  for (let i = 0; i < 10; i += 1) {
    stage.pass(8000);
    expect(new Set(stage.takeRequests().map(({ to }) => to)).size).toBe(3);
  }
});

test("after an outage of all replicas, a call waits only for its coordinator's link, unless that one is dead or silent", () => {
  const stage = new CreditStage(3);
  const awaited = (isBack = true): number[] =>
    [0, 1, 2].filter((replica) => stage.session.awaitsLink(replica, isBack));
  expect(awaited()).toEqual([]);
  stage.send();
  for (const replica of [1, 2, 0]) stage.down(replica);
  expect(awaited()).toEqual([0]);
  expect(awaited(false)).toEqual([0, 1, 2]);
  stage.session.linkUp(0, 0, stage.now);
  expect(awaited()).toEqual([0]);
  stage.session.tick(stage.now + 4_000_000);
  expect(awaited()).toEqual([0, 1, 2]);
});
