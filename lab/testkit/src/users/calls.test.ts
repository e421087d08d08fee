import { encodeKeyedCommand, type OwnedKey } from "@destiny/core/replica/state/idempotency/keyed-command";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { timed } from "../time/stage.ts";
import { ANN, BOB, HOUR, PHONE, policyOf, RIVAL, START } from "./certificates.ts";
import { encode, UserStage } from "./user-stage.ts";

const key = new Uint8Array(16);
const keyed = (...former: OwnedKey[]) =>
  encodeKeyedCommand({
    key,
    former,
    fingerprint: key,
    keepSeconds: 600,
    notAfter: START + 1_000,
    body: encodeUtf8("who"),
  });

test("a scheduled command keeps its user, also after an upgrade's rewriting and the key's deletion", () => {
  const stage = new UserStage().with(ANN);
  stage.run(...[ANN, "gateway"].map((name) => stage.request(name, `at ${START + 3 * HOUR} at 0 who`)));
  for (const hours of [1, 2]) stage.agree(START + hours * HOUR);
  const { pendingCommands } = stage.stage.state.time;
  expect([...(pendingCommands?.commands() ?? [])].map(({ length }) => length)).toEqual([8, 8]);
  pendingCommands?.rewrite((command) => command.slice());
  for (const hours of [3, 4]) stage.agree(START + hours * HOUR);
  expect(stage.diary.lines).toEqual(["acme/ann clerk", "no user"]);
});

test("an idempotency key follows the user to another key, and to no other user", () => {
  const stage = new UserStage().with(ANN, PHONE, BOB, RIVAL);
  const results = stage.run(
    ...timed(START, ...[ANN, PHONE, BOB, RIVAL].map((name) => stage.request(name, keyed()))),
  );
  expect(stage.diary.lines).toEqual(["acme/ann clerk", "acme/bob clerk", "rival/ann clerk"]);
  expect(results[1]).toBe("acme/ann clerk");
});

test("a user's id is no former identity", () => {
  const stage = new UserStage(policyOf("list"));
  const theft = stage.request("gateway", keyed({ identity: userIdOf("acme", "ann", digestOf), key }));
  expect(stage.execute(...timed(START, theft)).map(decodeOutcome)).toMatchObject([
    { ok: false, code: OutcomeCode.Malformed },
  ]);
});

test("the stamp of a receipt names the user, also for a failure", () => {
  const stage = new UserStage().with(ANN);
  const calls = ["who", "fail"].flatMap(encode).map((each) => encodeOperation(OperationKind.Receipt, each));
  stage.run(stage.request(ANN, ...calls), stage.request("gateway", ...calls));
  const outcomes = stage.execute(...stage.stage.readings(START)).map(decodeOutcome);
  const user = { organisation: "acme", user: "ann", roles: ["clerk"] };
  expect(outcomes.map(({ stamp }) => stamp?.user)).toEqual([user, user, undefined, undefined]);
  expect(outcomes.map(({ ok }) => ok)).toEqual([true, false, true, false]);
});
