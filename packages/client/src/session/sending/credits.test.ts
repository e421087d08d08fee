import { STALE_MICROS } from "@destiny/core/kernel/flow";
import { CONTENDED, CreditStage } from "@destiny/testkit/client/credit-stage";
import { expect, test } from "vitest";

const CREDIT = { uploadWait: 0, queue: CONTENDED };

/** A client whose standing credit is withdrawn, in a cluster whose replicas all announce a wait of 3 s. */
function contended(): CreditStage {
  const stage = new CreditStage(3);
  stage.answer(stage.send());
  stage.tell(0, { queue: CONTENDED });
  stage.waitAt = () => 3e6;
  return stage;
}

test("without a standing credit, each request needs a credit of its own", () => {
  const stage = contended();
  for (const operation of [1, 2, 3]) stage.submit(operation);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
  stage.tell(0, CREDIT);
  expect(stage.takeKinds()).toEqual(["submit 0", "inquire 0"]);
  stage.tell(0);
  expect(stage.takeRequests().map(({ request }) => request.operations[0]?.[0])).toEqual([2, 3]);
});

test("a credit that was not asked for does not count", () => {
  const stage = contended();
  stage.tell(0, CREDIT);
  stage.submit(1);
  expect(stage.takeKinds()).toEqual(["inquire 0"]);
});

test.each([false, true])(
  "a call that gets no credit is never signed, and fails after half of its timeout (spread: %s)",
  (isSpread) => {
    const stage = contended();
    stage.session.queue.takers.isSpread = isSpread;
    const ticket = stage.submit(1, 20_000);
    const millis = stage.until(() => stage.outcome(ticket) !== undefined);
    expect(millis).toBeGreaterThanOrEqual(10_000);
    expect(millis).toBeLessThan(12_000);
    expect(stage.error(ticket)).toMatchObject({ name: "OverloadedError", retryAfterMillis: 3_000 });
    for (const [to, message] of new Map(stage.sent.map((each) => [each.to, each.message])))
      expect(message).toMatchObject({ inquiry: { uploadBytes: 0, isOverdue: to === 0 } });
    stage.tell(0, CREDIT);
    expect(stage.takeRequests()).toEqual([]);
  },
);

test("a signed call and a patient one outlast the refusal of another, whose stated wait is limited", () => {
  const stage = contended();
  stage.waitAt = () => 3_600e6;
  const tickets = [4_000, 4_000, 60_000].map((millis) => stage.submit(1, millis));
  stage.tell(0, CREDIT);
  stage.until(() => false, 5_000);
  expect(tickets.map((ticket) => stage.error(ticket))).toMatchObject([
    { name: "DeadlineError", sent: true },
    { name: "OverloadedError", retryAfterMillis: STALE_MICROS / 1_000 },
    undefined,
  ]);
});

test("an unanswered request for a credit is not reported as overload", () => {
  const stage = contended();
  const ticket = stage.submit(1, 4_000);
  stage.pass(4_000);
  expect(stage.error(ticket)).toMatchObject({ name: "DeadlineError", sent: false });
});

test.each([3e6, undefined])(
  "a request for a credit with the answer %s is renewed before the replica forgets it",
  (wait) => {
    const stage = contended();
    stage.waitAt = () => wait;
    stage.submit(1);
    for (let count = 1; count < 6; count += 1) {
      const millis = stage.until(() => stage.asked.filter((to) => to === 0).length > count);
      expect(millis).toBeGreaterThanOrEqual(1_000);
      expect(millis).toBeLessThan(STALE_MICROS / 1_000);
    }
  },
);

test("a cancelled call gives up its turn, and does not count as refused", () => {
  const stage = contended();
  stage.session.cancel(stage.submit(1), new Error("no more"), stage.now);
  expect(stage.sent.at(-1)?.message).toMatchObject({ inquiry: { uploadBytes: 0, isOverdue: false } });
});

test("a closed connection is no credit, and the next connection gets the question again", () => {
  const stage = contended();
  stage.submit(1);
  stage.down(0);
  stage.tell(0, { queue: CONTENDED });
  stage.up(0, 0);
  expect(stage.takeKinds().filter((kind) => kind.endsWith("0"))).toEqual(["inquire 0", "inquire 0"]);
});

test("a replica that returns as a version without admission control gets a long request unasked", () => {
  const stage = contended();
  stage.down(0);
  stage.notice(0, 0);
  stage.up(0, 0);
  stage.submitAll([new Uint8Array(100_000)]);
  expect(stage.takeKinds()).toEqual(["submit 0"]);
});
