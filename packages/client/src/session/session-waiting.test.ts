import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { CreditStage, IDLE } from "@destiny/testkit/client/credit-stage";
import { expect, test } from "vitest";
import { OverloadedError } from "../client-errors.ts";
import { Backlog } from "./queue/backlog.ts";

const WORKING = { ...IDLE, isProgressing: true };

class Stage extends CreditStage {
  constructor(assigns = true) {
    super(3, { assigns, leavesSlow: false });
    this.answer(this.put());
  }

  put(): Request {
    return this.send(4_000);
  }

  /** Offers `count` requests of 10 kB in each tenth of a second, in which the cluster serves two. */
  offer(count: number, seconds: number, deadlineMillis: number): void {
    const operations = [new Uint8Array(10_000)];
    for (let tenth = 0; tenth < 10 * seconds; tenth += 1) {
      for (let i = 0; i < count; i += 1) this.submitAll(operations, deadlineMillis);
      this.pass(100);
      for (const { message } of this.sent.splice(0, 2))
        if (message.type === "submit") this.answer(message.request);
    }
  }
}

test.each(["silence", "Busy"])(
  "after %s a client asks by digest, and sends once what the replica lacks",
  (cause) => {
    const stage = new Stage();
    stage.put();
    const second = stage.put();
    if (cause === "Busy") stage.reply(0, stage.cluster.refusal(second, RefusalCode.Busy));
    stage.pass(cause === "Busy" ? 20 : 1_000);
    expect(stage.takeKinds()).toEqual(["inquire 0"]);
    for (const replica of [0, 0, 1]) stage.tell(replica, { lacks: [second.digest] });
    expect(stage.takeRequests().map(({ request }) => request.digest)).toEqual([second.digest]);
  },
);

test("in a crowd, a client returns its standing credit once, and sends no early inquiry", () => {
  const stage = new Stage();
  stage.put();
  for (let notices = 0; notices < 2; notices += 1) stage.tell(0, { queue: { ...IDLE, isContended: true } });
  stage.pass(2_000);
  expect(stage.sent).toMatchObject([{ to: 0, message: { inquiry: { requests: [], uploadBytes: 0 } } }]);
});

test("claims of progress do not delay a request that needs a second replica's reply", () => {
  const stage = new Stage();
  stage.reply(0, stage.cluster.plain(stage.put()));
  stage.pass(1_000);
  stage.tell(0, { queue: WORKING });
  stage.pass(1_000);
  expect(stage.takeKinds()).toContain("inquire 1");
});

test("with one primary, each other replica gets the oldest request once, so that it can notice censorship", () => {
  const stage = new Stage(false);
  const oldest = stage.put();
  const next = stage.put();
  stage.pass(5_000);
  for (const replica of [1, 2]) stage.tell(replica, { lacks: [oldest.digest, next.digest] });
  const sent = stage.takeRequests().map(({ to, request }) => [to, request.digest]);
  expect(sent).toEqual([1, 2].map((to) => [to, oldest.digest]));
});

test("long requests that the coordinator refuses go whole to the others, which must confirm the refusals", () => {
  const stage = new Stage();
  for (const request of [stage.put(), stage.put()]) {
    stage.reply(0, stage.cluster.refusal(request, RefusalCode.NotAdmitted));
    expect(stage.takeRequests().map(({ to }) => to)).toEqual([1, 2]);
  }
});

test("a voluntary move waits for the long requests in flight, and sends none of them twice", () => {
  const stage = new Stage();
  const request = stage.put();
  stage.session.prefer(2, stage.now);
  stage.submit(1);
  expect(stage.takeKinds()).toEqual([]);
  stage.answer(request);
  expect(stage.takeKinds()).toEqual(["assign 0", "assign 1", "assign 2", "submit 2"]);
});

test("after replies of 1.5 s a client waits longer before it asks, and refuses no call on the report of a long queue", () => {
  const stage = new Stage();
  for (let i = 0; i < 20; i += 1) {
    const request = stage.put();
    stage.pass(1_500);
    stage.answer(request);
  }
  expect(stage.takeKinds()).toEqual([]);
  stage.tell(0, { queue: { ...WORKING, wait: 1e9 } });
  expect(stage.error(stage.submitAll([new Uint8Array(4_000)], 2_000))).toBeUndefined();
});

test("long requests beyond the window wait unsigned", () => {
  const stage = new Stage();
  for (let i = 0; i < 8; i += 1) stage.submitAll([new Uint8Array(100_000)]);
  expect(stage.takeRequests()).toHaveLength(2);
});

test("at ten times the load the cluster stays in full use, and the excess is refused with the backlog's time", () => {
  const stage = new Stage();
  stage.offer(20, 15, 5_000);
  const outcomes = [...stage.settled.values()].flat();
  const errors = outcomes.flatMap((each) => (each.ok ? [] : [each.error]));
  expect(outcomes.length - errors.length).toBe(1 + 300);
  expect(errors.filter((error) => !(error instanceof OverloadedError))).toEqual([]);
  expect(outcomes.length).toBeGreaterThan(3_000 - 100);
  expect((errors.at(-1) as OverloadedError).retryAfterMillis / 1_000).toBeCloseTo(4, 0);
});

test("a burst that takes three quarters of its deadline is served whole", () => {
  const stage = new Stage();
  stage.offer(120, 0.1, 8_000);
  stage.offer(0, 6, 0);
  expect([...stage.settled.values()].flat().filter(({ ok }) => ok)).toHaveLength(1 + 120);
});

test("a backlog of 512 MiB refuses a call although no rate is known", () => {
  const backlog = new Backlog({ items: () => [], replyMicros: () => 0, deadlineOf: () => 0, refuse() {} });
  const refusals = [2 ** 29 - 1, 2 ** 29].map((bytes) => {
    backlog.bytes = bytes;
    return backlog.refusalOf(1, 1e9);
  });
  expect(refusals).toEqual([null, expect.any(OverloadedError)]);
});

/** Lets the coordinator answer `count` requests, each after this many seconds. */
function answerSlowly(stage: Stage, count: number, seconds: number): void {
  for (let i = 0; i < count; i += 1) {
    const request = stage.put();
    for (let second = 0; second < seconds; second += 1) {
      stage.pass(1_000);
      stage.tell(stage.session.coordinator ?? 0, { queue: WORKING });
    }
    stage.takeSent();
    stage.answer(request);
  }
}

test("after a reply of 20 s, a waiting call with less time left is refused and not sent", () => {
  const stage = new Stage();
  stage.submitAll([new Uint8Array(4_000)], 30_000);
  const request = stage.takeRequest();
  for (let second = 0; second < 20; second += 1) {
    stage.pass(1_000);
    for (const replica of [0, 1, 2]) stage.tell(replica, { queue: WORKING });
  }
  const ticket = stage.submitAll([new Uint8Array(100_000)], 5_000);
  stage.answer(request);
  expect([stage.error(ticket), stage.takeRequests()]).toEqual([expect.any(OverloadedError), []]);
});

test.each([
  [5e6, 2],
  [20e6, 0],
])(
  "with replies within %i µs and a long request in flight, advice for replica 2 leaves the client at %i",
  (micros, coordinator) => {
    const stage = new Stage();
    stage.put();
    stage.session.window.replyMicros = micros;
    stage.tell(0, { moveTo: 2 });
    expect(stage.session.coordinator).toBe(coordinator);
  },
);

test("a client that has spread stays when its rate falls because replies are slow", () => {
  const stage = new Stage();
  stage.tell(0, { moveTo: 2 });
  stage.takeSent();
  answerSlowly(stage, 10, 2);
  answerSlowly(stage, 4, 6);
  expect(stage.session.coordinator).toBe(2);
});

const LONG = [new Uint8Array(100_000)];

/** A client without a recent reply, which has asked for a credit. */
function asking(deadlineMillis: number, assigns = true): [Stage, number] {
  const stage = new Stage(assigns);
  stage.pass(10_000);
  const ticket = stage.submitAll(LONG, deadlineMillis);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
  return [stage, ticket];
}

test("a first long request waits for the coordinator's credit, and later ones only while credits are contended", () => {
  const [stage] = asking(30_000);
  stage.tell(1, { uploadWait: 0 });
  expect(stage.takeKinds()).toEqual([]);
  stage.tell(0, { uploadWait: 0 });
  stage.answer(stage.takeRequest());
  stage.submitAll(LONG);
  stage.answer(stage.takeRequest());
  stage.tell(0, { queue: { ...IDLE, isContended: true } });
  stage.submitAll(LONG);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
});

test("a quick reply after a long wait for the credit does not free the next request from asking", () => {
  const [stage] = asking(30_000);
  for (let second = 0; second < 9; second += 1) {
    stage.tell(0, { uploadWait: 1e6 });
    stage.pass(1_000);
  }
  expect(stage.takeKinds()).not.toContain("submit 0");
  stage.tell(0, { uploadWait: 0 });
  stage.answer(stage.takeRequest());
  stage.submitAll(LONG);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
});
