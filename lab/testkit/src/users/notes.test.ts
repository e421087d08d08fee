import { encodeNote } from "@destiny/core/replica/state/idempotency/note";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { decodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, test } from "vitest";
import { keyOf, request, Stage, timed } from "../time/stage.ts";
import { ANN, BOB, certify, HOUR, PHONE, policyOf, RIVAL, START } from "./certificates.ts";
import { UserStage } from "./user-stage.ts";

const note = (text: string, roles = ["clerk"], key = 0) =>
  encodeNote({ key: new Uint8Array(16).fill(key), roles, content: encodeUtf8(text) });

test("a note is shared by an organisation's users with its role, by keys of one name, and by nobody else", () => {
  const names = new Map(["desk", "laptop"].map((name) => [keyOf(name), "acme"]));
  const clients = new Set(["gateway", "desk", "laptop", "other"].map((name) => keyOf(name)));
  const stage = new UserStage({ ...policyOf("list"), type: "list", clients, names });
  stage.with(ANN, PHONE, BOB, RIVAL).register(certify("acme/guest", { roles: ["guest"] }));
  const firstWriters = (roles: string[], ...callers: string[]) =>
    callers.flatMap((name) => stage.run(stage.request(name, note(name, roles))));
  expect(firstWriters(["clerk"], ANN, BOB, RIVAL, "acme/guest")).toEqual([ANN, ANN, RIVAL, "acme/guest"]);
  expect(firstWriters(["clerk", "guest"], "acme/guest")).toEqual(["acme/guest"]);
  expect(firstWriters([], PHONE, ANN, BOB)).toEqual([PHONE, PHONE, BOB]);
  expect(firstWriters([], "desk", "laptop", "other", "gateway")).toEqual([
    "desk",
    "desk",
    "other",
    "gateway",
  ]);
});

test("reading sets no note, and a note is deleted after 31 days", () => {
  const stage = new UserStage();
  const ask = (text = "") => stage.run(stage.request("gateway", note(text)))[0];
  expect([ask(), stage.stage.state.keys.isEmpty, ask("a")]).toEqual(["", true, "a"]);
  for (const millis of [0, 2_000, 31 * 24 * HOUR]) stage.agree(START + millis);
  expect(ask()).toBe("a");
  stage.agree(stage.clock + HOUR);
  expect([ask(), stage.stage.state.keys.bytes]).toEqual(["", 0]);
});

test("a note needs a valid form and room of its writer", () => {
  const codesOf = (stage: Stage, ...operations: Uint8Array[]) =>
    stage
      .execute(...timed(START, request("ada", 1, operations)))
      .flat()
      .map(decodeOutcome)
      .map((outcome) => outcome.ok || outcome.code);
  const { Malformed, KeysFull } = OutcomeCode;
  const wrong = [note("a".repeat(KEY_LIMITS.noteBytesMax)), note("").subarray(0, -1), note("").fill(255, 20)];
  expect(codesOf(new Stage(), ...wrong)).toEqual([Malformed, Malformed, Malformed]);
  const small = new Stage({}, { overrides: { keyShareBytes: 1_000 } });
  expect(codesOf(small, note("a".repeat(1_000)), note("b", [], 1), note(""))).toEqual([true, KeysFull, true]);
});
