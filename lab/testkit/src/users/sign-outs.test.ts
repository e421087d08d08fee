import { expect, test } from "vitest";
import { ANN, BOB, certify, HOUR, MINUTE, PHONE, policyOf, START } from "./certificates.ts";
import { lowerLimits, UserStage } from "./user-stage.ts";

const LONG = { expiresAt: START + 24 * HOUR };

function signOutUntilDeletion(stage: UserStage, name: string): void {
  stage.register(certify(name, { issuedAt: stage.clock, expiresAt: stage.clock + MINUTE }));
  expect(stage.ask(name, { type: "signOut" })).toBe("ok");
  stage.agree(stage.clock + 11 * MINUTE);
}

test("the unseen certificate of a signed-out and deleted key is refused", () => {
  const stage = new UserStage(policyOf("list"));
  signOutUntilDeletion(stage, ANN);
  expect(stage.stage.state.users?.keys.size).toBe(0);
  expect([ANN, PHONE].map((name) => stage.register(certify(name, LONG)))).toEqual(["signed-out", "ok"]);
});

test("a signed-out key does not return as another user", () => {
  const stage = new UserStage();
  signOutUntilDeletion(stage, ANN);
  expect(stage.register(certify(ANN, { ...LONG, user: "bob" }))).toBe("signed-out");
});

test("a full group forgets its oldest key, and refuses only old certificates of its own unknown keys", () => {
  lowerLimits({ signedOutPerGroupMax: 1 });
  const stage = new UserStage().with("acme/ann/desk");
  for (const name of [ANN, PHONE]) signOutUntilDeletion(stage, name);
  const ahead = { ...LONG, issuedAt: START + 5 * MINUTE };
  const answers = [ANN, PHONE, "acme/ann/desk", BOB].map((name) => stage.register(certify(name, ahead)));
  expect(answers).toEqual(["expired", "signed-out", "ok", "ok"]);
  expect(stage.register(certify("acme/ann/new", { issuedAt: stage.clock }))).toBe("ok");
});
