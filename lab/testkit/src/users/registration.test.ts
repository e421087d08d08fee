import type { Registration } from "@destiny/core/wire/clients/user-certificate";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { USER_LIMITS, type UserRefusal } from "@destiny/core/wire/clients/user-refusal";
import { expect, test } from "vitest";
import { keyOf, request, timed } from "../time/stage.ts";
import { ANN, BOB, certify, HOUR, MINUTE, PHONE, policyOf, RIVAL, START, sessionOf } from "./certificates.ts";
import { encode, lowerLimits, UserStage } from "./user-stage.ts";

const VALID = certify(ANN);
const ADMIN = certify(ANN, { roles: ["admin"] });
const REGISTER = { type: "register", registration: VALID } as const;

test.each(["list", "anyone"] as const)("only a registered key acts for its user: %s", (type) => {
  const stage = new UserStage(policyOf(type)).with(ANN, RIVAL);
  expect(stage.who(ANN, RIVAL, "gateway")).toEqual(["acme/ann clerk", "rival/ann clerk", "no user"]);
  expect(stage.who(BOB, sessionOf(ANN, ""), keyOf(ANN))).toEqual([
    "not-registered",
    "key-in-use",
    "key-in-use",
  ]);
});

test.each<[string, UserRefusal, Registration]>([
  ["another organisation's name", "other-issuer", certify(ANN, { issuer: keyOf("rival") })],
  ["an unknown name", "unknown-organisation", certify(ANN, { organisation: "third" })],
  ["another cluster", "other-cluster", certify(ANN, { cluster: keyOf("other") })],
  ["a changed role", "bad-signature", { ...ADMIN, certificate: { ...VALID.certificate, roles: ["admin"] } }],
  ["another key's consent", "other-key", { ...VALID, consent: certify(BOB).consent }],
  ["the consent to another certificate", "other-key", { ...ADMIN, consent: VALID.consent }],
  ["a past expiry", "expired", certify(ANN, { expiresAt: START })],
  ["a future issue", "not-yet-valid", certify(ANN, { issuedAt: START + 5 * MINUTE + 1 })],
  ["a late expiry", "valid-too-long", certify(ANN, { expiresAt: START + USER_LIMITS.validMillisMax + 1 })],
  ["its own issuing key", "key-in-use", certify(ANN, { key: keyOf("acme") })],
  ["another user's key", "key-in-use", certify(ANN, { key: keyOf(RIVAL) })],
])("a certificate with %s is refused as %s", (_, refusal, registration) => {
  const stage = new UserStage().with(RIVAL);
  expect(stage.register(registration)).toBe(refusal);
  expect(stage.who(ANN, RIVAL)).toEqual(["not-registered", "rival/ann clerk"]);
});

test.each([
  ["lists", { ...policyOf("list"), clients: new Set(["gateway", ANN].map(keyOf)) }],
  ["has removed", { ...policyOf("anyone"), removed: new Set([keyOf(ANN)]) }],
  ["names", { ...policyOf("list"), names: new Map([[keyOf(ANN), "bank"]]) }],
  [
    "makes an auditor",
    { ...policyOf("list"), history: { isClosed: true, trustedReaders: new Set([keyOf(ANN)]) } },
  ],
])("a key that the epoch %s acts for no user", (_, policy) => {
  expect(new UserStage(policy).register(VALID)).toBe("key-in-use");
  const stage = new UserStage().with(ANN, BOB);
  stage.enterEpoch(policy);
  expect([stage.register(VALID), ...stage.who(ANN, BOB)]).toEqual([
    "key-in-use",
    "key-in-use",
    "acme/bob clerk",
  ]);
});

test("a key that has called without a certificate, or whose call waits, is not registered", () => {
  const stage = new UserStage(policyOf("anyone"));
  stage.who(keyOf(BOB), sessionOf(PHONE, ""));
  expect([BOB, PHONE].map((name) => stage.register(certify(name)))).toEqual(["key-in-use", "key-in-use"]);
  stage.run(stage.request("gateway", REGISTER), stage.request(keyOf(ANN), "now"));
  expect(stage.agree()).toEqual(["error: key-in-use", `${START}`]);
});

test("an expired certificate is refused in a batch that a faulty proposer has kept with its readings", () => {
  const stage = new UserStage();
  expect(stage.run(...timed(START, stage.request("gateway", REGISTER), stage.request(ANN, "who")))).toEqual(
    [],
  );
  expect(stage.agree(START + HOUR)).toEqual(["error: expired"]);
});

test("a renewal changes roles and expiry, and the older certificate never brings them back", () => {
  const stage = new UserStage();
  stage.register(ADMIN);
  const registration = certify(ANN, { issuedAt: START + 1, expiresAt: START + MINUTE });
  expect(stage.ask(ANN, { type: "register", registration })).toBe("ok");
  expect([stage.register(ADMIN), ...stage.who(ANN)]).toEqual(["ok", "acme/ann clerk"]);
  for (const millis of [MINUTE, 30 * MINUTE]) {
    stage.agree(START + millis);
    expect([stage.register(ADMIN), ...stage.who(ANN)]).toEqual(["expired", "expired"]);
  }
  stage.register(certify(ANN, { issuedAt: stage.clock }));
  expect(stage.who(ANN)).toEqual(["acme/ann clerk"]);
});

test("the keys of a user and of an organisation are limited, but not their renewals", () => {
  lowerLimits({ keysPerUserMax: 1, keysMax: 2 });
  const stage = new UserStage().with(ANN, BOB, RIVAL);
  const further = [certify(PHONE), certify("acme/eve"), certify(ANN, { issuedAt: START + 1 })];
  expect(further.map((each) => stage.register(each))).toEqual(["too-many-user-keys", "too-many-keys", "ok"]);
});

test("a registration counts as work", () => {
  const stage = new UserStage().with(ANN);
  expect(stage.stage.state.executor.chargedWork).toBeGreaterThanOrEqual(250);
});

test("no registration with a missing or changed byte is accepted", () => {
  const stage = new UserStage();
  const bytes = encodeUserOperation(REGISTER);
  const damaged = [...bytes.subarray(1)].flatMap((byte, at) => [
    bytes.slice(0, at + 1),
    bytes.with(at + 1, byte ^ 0x80),
  ]);
  const call = { key: keyOf("gateway"), time: START, work: { units: 0 } };
  const outcomes = [...damaged, bytes].map((each) => stage.stage.state.userRunner?.run(each, call)?.ok);
  expect(outcomes).toEqual([...damaged.map(() => false), true]);
});

test("a cluster without issuers refuses every certificate", () => {
  expect(new UserStage({ type: "anyone", clientsMax: 9 }).register(VALID)).toBe("unknown-organisation");
});

test("strangers with timestamps far ahead lock no user out", () => {
  const stage = new UserStage(policyOf("anyone")).with(ANN, BOB);
  stage.who(ANN);
  const ahead = (START + 100 * HOUR) * 64;
  stage.run(...Array.from({ length: 20 }, (_, at) => request(`stranger ${at}`, ahead, encode("who"))));
  expect(stage.who("gateway", ANN, BOB)).toEqual(["skipped", "acme/ann clerk", "acme/bob clerk"]);
  expect(stage.stage.state.clients.latest(sessionOf(ANN))).toBeLessThan(ahead);
});

test("only a key's own organisation learns who holds it", () => {
  const question = { type: "identify", key: keyOf(ANN) } as const;
  const stage = new UserStage().with(ANN, BOB, RIVAL);
  const answers = [ANN, BOB, RIVAL, "gateway"].map((asker) => stage.ask(asker, question));
  expect(answers).toEqual(["ok", "ok", "not-registered", "not-registered"]);
  stage.ask(ANN, { type: "signOut" });
  expect(stage.ask(BOB, question)).toBe("signed-out");
});
