import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { CONTENDED, CreditStage, IDLE } from "@destiny/testkit/client/credit-stage";
import { expect, test } from "vitest";

const NEVER = Number.POSITIVE_INFINITY;
/** A client with a token has left a silent coordinator by this time, and one without a token has not. */
const LATE_MILLIS = 3_000;

/** Lets time pass until the client asks another replica than 0, which does not answer yet. */
function untilSearch(stage: CreditStage): void {
  stage.waitAt = (replica) => (replica === 0 ? 1e6 : undefined);
  expect(stage.until(() => stage.asked.some((replica) => replica !== 0))).toBeLessThan(LATE_MILLIS);
  stage.waitAt = () => 0;
}

test("a late client dials one replica, asks there, and sends its assignment and request only with a credit", () => {
  const stage = new CreditStage(5, { hangsUp: true });
  stage.pass(2_000);
  stage.dialled.length = 0;
  stage.send();
  stage.pass(3_500);
  expect(stage.dialled).toHaveLength(1);
  expect(stage.takeRequests()).toEqual([]);
  const [next = 0] = stage.dialled;
  stage.tell(next);
  stage.up(next, 0);
  stage.tell(next, { uploadWait: 1 });
  expect(stage.takeKinds()).toEqual([`inquire ${next}`]);
  stage.tell(next, { uploadWait: 0 });
  expect(stage.takeKinds()).toEqual(["assign 0", `assign ${next}`, `submit ${next}`]);
});

test("f silent coordinators are left promptly, and further ones ever more slowly, until all were tried", () => {
  const stage = new CreditStage(5);
  stage.send();
  const visited = new Set([0]);
  const [first = 0, second = 0, third = 0, fourth = 0] = [1, 2, 3, 4].map(() => {
    const millis = stage.untilMove();
    visited.add(stage.coordinator);
    return millis;
  });
  expect(Math.max(first, second)).toBeLessThan(LATE_MILLIS);
  expect(third).toBeGreaterThan(2 * LATE_MILLIS);
  expect(fourth).toBeGreaterThan(1.5 * third);
  expect(visited.size).toBe(5);
});

test("prompt replies pay for the next move", () => {
  const stage = new CreditStage(3);
  const request = stage.send();
  stage.untilMove();
  stage.answer(request);
  for (let i = 0; i < 50; i += 1) stage.answer(stage.send());
  stage.send();
  expect(stage.untilMove()).toBeLessThan(LATE_MILLIS);
});

test.each(["closes its connection", "says that it is away"])(
  "a coordinator that %s is left at once, without a token",
  (how) => {
    const stage = new CreditStage(3);
    const request = stage.send();
    stage.untilMove();
    const { coordinator } = stage;
    if (how === "closes its connection") stage.down(coordinator);
    else stage.reply(coordinator, stage.cluster.noHome(request, coordinator, [coordinator]));
    expect(stage.untilMove()).toBe(0);
  },
);

test("connections that keep closing cause few assignments", () => {
  const stage = new CreditStage(3);
  stage.send();
  for (let i = 0; i < 20; i += 1) {
    const { coordinator } = stage;
    stage.down(coordinator);
    stage.untilMove(0);
    stage.tell(coordinator);
    stage.up(coordinator, 0);
  }
  expect(new Set(stage.reassignmentsIn(stage.sent).map(({ assign }) => assign.nonce)).size).toBe(3);
});

test("no report of progress or of a queue postpones a move", () => {
  const stage = new CreditStage(3);
  stage.send();
  const millis = stage.until(() => {
    for (const replica of [0, 1, 2])
      stage.tell(replica, { queue: { ...IDLE, wait: 1e9, isProgressing: true } });
    return stage.coordinator !== 0;
  });
  expect(millis).toBeLessThan(LATE_MILLIS);
});

test.each([1, 2])(
  "a false redirect to replica %i does not postpone the move, which avoids the liar",
  (named) => {
    const stage = new CreditStage(3);
    const request = stage.send();
    stage.pass(2_000);
    stage.reply(0, stage.cluster.refusal(request, RefusalCode.NotCoordinator, named));
    expect(2_000 + stage.untilMove()).toBeLessThan(LATE_MILLIS);
    expect(stage.coordinator).toBe(3 - named);
  },
);

test("a coordinator that gives its credit just after the search has begun does not use up the token", () => {
  const stage = new CreditStage(3);
  stage.tell(0, { queue: CONTENDED });
  stage.submit(1);
  untilSearch(stage);
  stage.tell(0, { uploadWait: 0 });
  expect(stage.untilMove()).toBeLessThan(LATE_MILLIS);
});

test.each([
  ["before the candidate's answer keeps", false],
  ["after the candidate has stated a wait costs", true],
])("a search that a reply ends %s the token", (_, hasAnswered) => {
  const stage = new CreditStage(3);
  const request = stage.send();
  untilSearch(stage);
  if (hasAnswered) stage.tell(stage.asked[0] ?? 0, { uploadWait: 1 });
  stage.answer(request);
  stage.send();
  expect(stage.untilMove() > LATE_MILLIS).toBe(hasAnswered);
});

test("a client that tries a faulty replica leaves it promptly", () => {
  const stage = new CreditStage(3);
  for (let i = 0; i < 100 && stage.coordinator === 0; i += 1) {
    const request = stage.send();
    stage.pass(400);
    stage.answer(request);
  }
  expect(stage.coordinator).not.toBe(0);
  stage.send();
  expect(stage.untilMove()).toBeLessThan(LATE_MILLIS);
});

test("a long request gets more time, within a limit", () => {
  const stage = new CreditStage(3);
  stage.submitAll([new Uint8Array(500_000)]);
  const millis = stage.untilMove();
  expect(millis).toBeGreaterThan(2 * LATE_MILLIS);
  expect(millis).toBeLessThan(30_000);
});

test.each([
  ["states an hour", 3_600e6],
  ["always states a millisecond", 1_000],
  ["is silent", undefined],
])(
  "if admission control at the coordinator and at the first candidate %s, the next gets the call",
  (_, lie) => {
    const stage = new CreditStage(5);
    const liars = new Set([0]);
    stage.waitAt = (replica) => ((liars.size < 2 ? liars.add(replica) : liars).has(replica) ? lie : 0);
    stage.tell(0, { queue: CONTENDED });
    stage.submit(1);
    expect(stage.untilMove()).toBeLessThan(2 * LATE_MILLIS);
    expect(liars.has(stage.coordinator)).toBe(false);
    expect(stage.takeRequests().map(({ to }) => to)).toEqual([stage.coordinator]);
  },
);

test("a coordinator that alone denies that clients can choose is left", () => {
  const stage = new CreditStage(3);
  stage.tell(0, { assigns: false });
  stage.send();
  expect(stage.untilMove()).toBeLessThan(LATE_MILLIS);
});

test("where no replica has a credit left, a client stays, sends no copy, and rarely wakes", () => {
  const stage = new CreditStage(3);
  stage.waitAt = () => 1e6;
  stage.send();
  expect(stage.untilMove(100_000)).toBe(NEVER);
  expect(stage.takeRequests()).toEqual([]);
  expect(stage.ticks).toBeLessThan(100);
});

test("the clients of one coordinator spread over all others", () => {
  const chosen = Array.from({ length: 8 }, (_, byte) => {
    const stage = new CreditStage(5, { session: new Uint8Array(16).fill(1 + byte) });
    stage.send();
    stage.untilMove();
    return stage.coordinator;
  });
  expect(new Set(chosen)).toEqual(new Set([1, 2, 3, 4]));
});

test("with one primary, a late request goes once to each other replica, and no assignment does", () => {
  const stage = new CreditStage(3, { assigns: false });
  stage.send();
  stage.pass(60_000);
  expect(stage.takeKinds().filter((kind) => !kind.startsWith("inquire"))).toEqual(["submit 1", "submit 2"]);
});

test.each([
  ["is silent", undefined, 1_000, LATE_MILLIS],
  ["makes every call fail", 1e6, 15_000, 120_000],
])("a single primary whose admission control %s gets a request without a credit", (_, wait, least, most) => {
  const stage = new CreditStage(3, { assigns: false });
  stage.waitAt = () => wait;
  stage.tell(0, { queue: CONTENDED });
  const millis = stage.until(() => {
    if (stage.session.queue.isEmpty) stage.submit(1, 10_000);
    return stage.sent.some(({ message }) => message.type === "submit");
  }, most);
  expect(millis).toBeGreaterThan(least);
  expect(millis).toBeLessThan(most);
});

test("a call with little time tries another coordinator before it is refused", () => {
  const stage = new CreditStage(3);
  stage.waitAt = (replica) => (replica === 0 ? 1e6 : 0);
  const ticket = stage.submitAll([new Uint8Array(100_000)], 2_000);
  stage.untilMove(2_000);
  expect([stage.error(ticket), stage.takeRequests().length]).toEqual([undefined, 1]);
});
