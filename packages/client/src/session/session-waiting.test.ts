import type { Notice } from "@destiny/core/wire/client-link";
import { RefusalCode } from "@destiny/core/wire/reply";
import type { Request } from "@destiny/core/wire/request";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";
import { OverloadedError } from "../client-errors.ts";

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
