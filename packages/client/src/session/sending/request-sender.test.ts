import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { CreditStage } from "@destiny/testkit/client/credit-stage";
import { expect, test } from "vitest";

test("an open connection gets only inquiries, at intervals that double up to the limit", () => {
  const stage = new CreditStage(1);
  stage.send();
  for (const millis of [1_000, 2_000, 4_000, 8_000, 8_000]) {
    expect(stage.until(() => stage.sent.length > 0)).toBe(millis);
    expect(stage.takeKinds()).toEqual(["inquire 0"]);
  }
});

test("a new connection gets the request again", () => {
  const stage = new CreditStage(1);
  stage.send();
  stage.down(0);
  stage.tell(0);
  stage.up(0, 0);
  expect(stage.takeKinds()).toEqual(["submit 0"]);
});

test.each(["lacks", "passed"])("a notice with `%s` gets the request once for each inquiry", (member) => {
  const stage = new CreditStage(3);
  const notice = { [member]: [stage.send().digest] };
  stage.tell(0, notice);
  stage.pass(1_000);
  for (const replica of [0, 0, 1]) stage.tell(replica, notice);
  expect(stage.takeKinds()).toEqual(["inquire 0", "submit 0"]);
});

test("a new request goes to the coordinator alone, also while an older one is late", () => {
  const stage = new CreditStage(3);
  stage.answer(stage.send());
  stage.send();
  stage.pass(20_000);
  stage.submit(2);
  expect(stage.takeRequests().map(({ to }) => to)).toEqual([0]);
});

test("an assignment is repeated only when the new coordinator answers a reminder with a redirect", () => {
  const stage = new CreditStage(3);
  stage.session.prefer(1, stage.now);
  const redirect = stage.cluster.refusal(stage.send(), RefusalCode.NotCoordinator, 0);
  stage.reply(1, redirect);
  stage.pass(1_000);
  for (const replica of [2, 1, 1]) stage.reply(replica, redirect);
  expect(stage.takeKinds()).toEqual(["inquire 1", "assign 1"]);
});

test("repeated refusals cause one copy for each other replica, and a reply ends the copies", () => {
  const stage = new CreditStage(3);
  const request = stage.send();
  for (let i = 0; i < 5; i += 1) stage.reply(0, stage.cluster.refusal(request, RefusalCode.NotAdmitted));
  stage.answer(request);
  stage.submit(2);
  expect(stage.takeKinds()).toEqual(["submit 1", "submit 2", "submit 0"]);
});
