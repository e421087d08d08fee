import type { Notice } from "@destiny/core/wire/client-link";
import { RefusalCode } from "@destiny/core/wire/reply";
import type { Request } from "@destiny/core/wire/request";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";
import { OverloadedError } from "../client-errors.ts";
import { Backlog } from "./queue/backlog.ts";

const IDLE = { wait: 0, batchBytes: 0, isProgressing: false };
const WORKING = { ...IDLE, isProgressing: true };

/** A client of three replicas that take inquiries. Its coordinator is replica 0, and has answered once. */
class Stage extends SessionStage {
  readonly #assigns: boolean;

  constructor(assigns = true) {
    super(3, { queueMax: 10_000, leavesSlow: false });
    this.#assigns = assigns;
    for (const replica of [0, 1, 2]) this.tell(replica);
    this.begin(0);
    this.answer(this.put());
  }

  tell(replica: number, members: Partial<Notice> = {}): void {
    const notice = { client: this.client, latest: 0, assigns: this.#assigns, crowded: false, queue: IDLE };
    this.session.notice(replica, { ...notice, ...members }, this.now);
  }

  put(): Request {
    this.submitAll([new Uint8Array(4_000)]);
    return this.takeRequest();
  }

  answer(request: Request): void {
    const reply = this.cluster.plain(request);
    for (const from of [0, 1]) this.reply(from, reply);
  }

  takeKinds(): string[] {
    return this.takeSent().map(({ to, message }) => `${message.type} ${to}`);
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
    const [, second] = [stage.put(), stage.put()];
    if (cause === "Busy") stage.reply(0, stage.cluster.refusal(second, RefusalCode.Busy));
    stage.pass(cause === "Busy" ? 20 : 1_000);
    expect(stage.takeKinds()).toEqual(["inquire 0"]);
    for (const replica of [0, 0, 1]) stage.tell(replica, { lacks: [second.digest] });
    expect(stage.takeRequests().map(({ request }) => request.digest)).toEqual([second.digest]);
  },
);

test("a coordinator that only claims progress keeps its client for 9 s more, and only the next coordinator gets the value", () => {
  const stage = new Stage();
  stage.put();
  const seconds = Array.from({ length: 13 }, () => {
    stage.pass(1_000);
    stage.tell(0, { queue: WORKING });
    return stage.takeKinds().join();
  });
  expect(seconds).toEqual([
    ...Array(10).fill("inquire 0"),
    ...["inquire 0,inquire 1,inquire 2", "", "assign 0,inquire 0,assign 1,submit 1,assign 2,inquire 2"],
  ]);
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
  const [oldest, next] = [stage.put(), stage.put()];
  stage.pass(5_000);
  for (const replica of [1, 2]) stage.tell(replica, { lacks: [oldest.digest, next.digest] });
  const sent = stage.takeRequests().map(({ to, request }) => [to, request.digest]);
  expect(sent).toEqual([1, 2].map((to) => [to, oldest.digest]));
});

test.each([true, false])(
  "while all replicas see the coordinator send, no copy leaves for 30 s, and one does by 45 s (choice: %s)",
  (assigns) => {
    const stage = new Stage(assigns);
    const { digest } = stage.put();
    const second = Array.from({ length: 45 }, () => {
      stage.pass(1_000);
      stage.tell(0, { queue: WORKING });
      for (const replica of [1, 2]) stage.tell(replica, { queue: WORKING, lacks: [digest] });
      return stage.takeRequests().length > 0;
    }).indexOf(true);
    expect(second).toBeGreaterThan(30);
  },
);

test("with 100 kB in flight, claims of progress count for 24 s", () => {
  const stage = new Stage();
  stage.submitAll([new Uint8Array(100_000)]);
  const second = Array.from({ length: 30 }, () => {
    stage.pass(1_000);
    stage.tell(0, { queue: WORKING });
    return stage.takeKinds().includes("inquire 1");
  }).indexOf(true);
  expect(second).toBe(25);
});

test("long requests that the coordinator refuses go whole to the others, which must confirm the refusals", () => {
  const stage = new Stage();
  for (const request of [stage.put(), stage.put()]) {
    stage.reply(0, stage.cluster.refusal(request, RefusalCode.NotAdmitted));
    expect(stage.takeRequests().map(({ to }) => to)).toEqual([1, 2]);
  }
});

test("a closed connection to the coordinator moves the client at once", () => {
  const stage = new Stage();
  stage.put();
  stage.down(0);
  expect(stage.takeKinds()).toEqual(["assign 1", "submit 1", "assign 2", "inquire 2"]);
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

test("after replies of 1.5 s a client waits longer before it asks, and believes a long queue only that far", () => {
  const stage = new Stage();
  for (let i = 0; i < 20; i += 1) {
    const request = stage.put();
    stage.pass(1_500);
    stage.answer(request);
  }
  expect(stage.takeKinds()).toEqual([]);
  stage.tell(0, { queue: { ...WORKING, wait: 1e9 } });
  const [hurried, patient] = [1_000, 2_000].map((millis) =>
    stage.error(stage.submitAll([new Uint8Array(4_000)], millis)),
  );
  expect([hurried, patient]).toEqual([expect.any(OverloadedError), undefined]);
  stage.pass(1_000);
  stage.tell(0, { queue: { ...WORKING, wait: 1e9 } });
  expect(stage.error(stage.submitAll([new Uint8Array(4_000)], 1_000))).toBeUndefined();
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

test("f witnesses do not keep a client at a silent coordinator", () => {
  const stage = new Stage();
  stage.put();
  for (let second = 0; second < 4; second += 1) {
    stage.pass(1_000);
    stage.tell(2, { queue: WORKING });
  }
  expect(stage.session.coordinator).not.toBe(0);
});

/** The seconds until the client leaves its coordinator, while the other replicas are witnesses when asked. */
function secondsWithWitnesses(stage: Stage, claimsFrom = Number.POSITIVE_INFINITY): number {
  const coordinator = stage.session.coordinator ?? 0;
  let seconds = 0;
  for (; stage.session.coordinator === coordinator && seconds < 60; seconds += 1) {
    for (const { to } of stage.takeSent()) if (to !== coordinator) stage.tell(to, { queue: WORKING });
    if (seconds >= claimsFrom) stage.tell(coordinator, { queue: WORKING });
    stage.pass(1_000);
  }
  return seconds;
}

test("a client asks its witnesses again when the coordinator's claims no longer count", () => {
  const stage = new Stage();
  stage.submitAll([new Uint8Array(4_000)], 100_000);
  expect(secondsWithWitnesses(stage, 3)).toBeCloseTo(26, -1);
});

test("witnesses count for 24 s at each coordinator", () => {
  const stage = new Stage();
  stage.submitAll([new Uint8Array(4_000)], 100_000);
  expect([secondsWithWitnesses(stage), secondsWithWitnesses(stage)]).toEqual([26, 24]);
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

test("after replies of 6 s a client asks after 4 s", () => {
  const stage = new Stage();
  answerSlowly(stage, 20, 6);
  stage.put();
  stage.pass(4_000);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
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

/** A client without a recent reply, which has asked for a permit. */
function asking(deadlineMillis: number, assigns = true): [Stage, number] {
  const stage = new Stage(assigns);
  stage.pass(10_000);
  const ticket = stage.submitAll(LONG, deadlineMillis);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
  return [stage, ticket];
}

test("a first long request waits for the coordinator's permit, and later ones only while permits are contended", () => {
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

test("a quick reply after a long wait for the permit does not free the next request from asking", () => {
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

const HOUR = { uploadWait: 3_600e6 };
const ROOM = { uploadWait: 0 };

/** Lets each replica answer every question for a permit. Returns who gets the request in this time, and when. */
function answerPermits(stage: Stage, answers: readonly (Partial<Notice> | null)[], seconds: number) {
  stage.tell(0, answers[0] ?? {});
  for (let second = 0; second < seconds; second += 1) {
    for (let sent = stage.sent.shift(); sent !== undefined; sent = stage.sent.shift()) {
      const [{ to, message }, answer] = [sent, answers[sent.to]];
      if (message.type === "submit") return { to, second };
      if (message.type === "inquire" && message.inquiry.uploadBytes && answer) stage.tell(to, answer);
    }
    stage.pass(1_000);
  }
  return undefined;
}

test("a call is refused unsigned once f + 1 replicas state a late permit, with the shorter wait, and keeps no place", () => {
  const [stage, ticket] = asking(30_000);
  stage.tell(0, HOUR);
  stage.tell(1, ROOM);
  expect(stage.error(ticket)).toBeUndefined();
  stage.tell(2, { uploadWait: 60e6 });
  expect(stage.error(ticket)).toMatchObject({ name: "OverloadedError", retryAfterMillis: 60_000 });
  const last = new Map(stage.takeSent().map(({ to, message }) => [to, message]));
  expect([...last.values()]).toMatchObject(Array(3).fill({ inquiry: { uploadBytes: 0 } }));
});

test.each([
  ["states an hour", HOUR, 1],
  ["states an hour and denies that clients can choose", { ...HOUR, assigns: false }, 1],
  ["always states a second", { uploadWait: 1e6 }, 23],
])("if the coordinator %s, a replica with room gets the call in time", (_, lie, second) => {
  expect(answerPermits(asking(30_000)[0], [lie, null, ROOM], 30)).toEqual({ to: 2, second });
});

test("a replica that offers room and then has none moves a client only once", () => {
  const [stage, ticket] = asking(30_000);
  stage.tell(0, { uploadWait: 60e6 });
  stage.tell(1, ROOM);
  stage.pass(1_000);
  expect(stage.session.coordinator).toBe(1);
  stage.tell(0, ROOM);
  stage.tell(1, HOUR);
  expect(stage.error(ticket)).toMatchObject({ retryAfterMillis: 60_000 });
});

test("a single primary whose load no other replica sees gets the request without a permit", () => {
  expect(answerPermits(asking(30_000, false)[0], [HOUR, ROOM, ROOM], 30)).toEqual({ to: 0, second: 0 });
});

test.each([
  ["one replica sees its load", { ...ROOM, queue: WORKING }, 22],
  ["only one replica denies its load", null, 26],
])(
  "if %s, a single primary's call waits as long as it can, and is refused without that wait",
  (_, third, seconds) => {
    const [stage, ticket] = asking(30_000, false);
    expect(answerPermits(stage, [HOUR, ROOM, third], seconds - 1)).toBeUndefined();
    expect(stage.error(ticket)).toBeUndefined();
    stage.pass(1_000);
    expect(stage.error(ticket)).toMatchObject({ name: "OverloadedError", retryAfterMillis: 1_000 });
  },
);

test("a coordinator that is silent about a permit gets the request after 2 s", () => {
  const [stage] = asking(30_000);
  stage.pass(2_000);
  expect(stage.takeKinds()).toContain("submit 0");
});

test("a client leaves each coordinator that only promises a permit, also for a distant one", () => {
  const [stage] = asking(600_000);
  for (const [replica, trip] of [1, 1, 300].entries())
    stage.session.linkUp(replica, 0, stage.now, trip * 1_000);
  const visited = [0];
  for (let second = 0; second < 100 && visited.length < 3; second += 1) {
    const coordinator = stage.session.coordinator ?? 0;
    if (coordinator !== visited.at(-1)) visited.push(coordinator);
    stage.tell(coordinator, { uploadWait: 1_000 });
    stage.pass(1_000);
  }
  expect(visited).toEqual([0, 1, 2]);
});

test.each([
  ["assign 1", 24, true],
  ["submit 0", 120, false],
])(
  "a coordinator that makes every call fail causes %s after one to two times %i s",
  (kind, least, assigns) => {
    const [stage] = asking(30_000, assigns);
    let seconds = 0;
    for (; seconds < 300 && !stage.takeKinds().includes(kind); seconds += 1) {
      stage.tell(0, { uploadWait: 1e9, assigns: false });
      stage.pass(1_000);
      stage.submitAll(LONG, 30_000);
    }
    expect(seconds).toBeGreaterThanOrEqual(least);
    expect(seconds).toBeLessThanOrEqual(2 * least);
  },
);
