import { present } from "@destiny/core/kernel/invariant";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { digestOf, sha256 } from "@destiny/crypto/hash/sha256";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { isClientChange } from "@destiny/node/genesis/client-policy";
import { decodeDescription, encodeDescription } from "@destiny/node/genesis/description";
import type { IssuingKeys } from "@destiny/node/genesis/genesis";
import { ISSUERS_MAX } from "@destiny/node/genesis/issuers";
import { clientChangesAfter } from "@destiny/node/host/setup/client-changes";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { exportOf } from "@destiny/testkit/node/exported-epoch";
import { expect, test } from "vitest";
import { termsAfter } from "../export/restore.ts";
import { draftNext } from "./draft.ts";
import { type Intent, isInForce } from "./intent.ts";
import { describeClientChanges } from "./review/client-difference.ts";
import { describeDifference } from "./review/difference.ts";

const idOf = (number: number): string => publicKeyOf(sha256(Buffer.from(String(number))));
const CLIENT = idOf(-1);
const AUDITOR = idOf(-2);
const ACME = idOf(-3);
const NEW = idOf(-4);
const issuers = { acme: ACME };
const survey = await makeSurvey({
  replicas: 3,
  admission: [CLIENT],
  clientNames: { [CLIENT]: "birch" },
  issuers,
  history: { auditors: [AUDITOR] },
});
const { current } = survey;
const having = (all: IssuingKeys): Intent => ({ type: "clients", change: { type: "issuers", issuers: all } });

function shown(all: IssuingKeys): string[] {
  const next = draftNext(survey, having(all));
  expect(decodeDescription(encodeDescription(next))).toEqual(next);
  expect(isClientChange(current, next)).toBe(true);
  expect([current, next].map((each) => isInForce([each], each, having(all)))).toEqual([false, true]);
  return describeClientChanges(current, next);
}

test("approvers see each issuer that comes or goes, and are warned if its name exists", () => {
  expect(shown({ ...issuers, constructor: NEW })).toEqual([
    `issuer ${NEW} is added for the new name "constructor"`,
    'that issuer can admit any number of keys as "constructor", with any user and roles',
  ]);
  expect(shown({ ...issuers, birch: NEW })).toEqual([
    `issuer ${NEW} is added for the existing name "birch"`,
    expect.stringMatching(/^WARNING: .* Ask "birch"/),
  ]);
  const removal = `issuer ${ACME} of "acme" is removed: all certificates of "acme" end`;
  expect(shown({})).toEqual([removal]);
  expect(shown({ acme: NEW })).toEqual([
    removal,
    expect.stringContaining("existing"),
    expect.stringContaining("WARNING"),
  ]);
  expect(draftNext(survey, having({})).admission).not.toHaveProperty("issuers");
});

test("approvers are warned that a former issuing key brings its certificates back", () => {
  const removed = surveyAfter(survey, draftNext(survey, having({})));
  const warns = (before: typeof survey, all: IssuingKeys): boolean => {
    const next = draftNext(before, having(all));
    const proposal = { cluster: "", epoch: 2, serial: 2, next, required: [], approvals: [] };
    return describeDifference(before.current, proposal, [], before.epochs).join().includes("valid again");
  };
  expect(warns(removed, issuers)).toBe(true);
  expect(warns(removed, { acme: NEW })).toBe(false);
  expect(warns(survey, { ...issuers, cedar: NEW })).toBe(false);
});

test("clients and issuers share their names", () => {
  const named = (name: string) =>
    draftNext(survey, {
      type: "clients",
      change: { type: "add-clients", clients: [NEW], names: { [NEW]: name } },
    });
  expect(describeClientChanges(current, named("acme"))).toContain(
    `client ${NEW} gets the existing name "acme"`,
  );
  expect(() => named("Acme")).toThrow("look alike");
  expect(() => shown({ BIRCH: NEW })).toThrow("look alike");
  const edited = { ...current, admission: { ...current.admission, issuers: { ...issuers, BIRCH: NEW } } };
  expect(describeClientChanges(current, edited)[0]).toMatch(/^WARNING: .* look alike/);
});

test.each([
  ["a client's key", CLIENT],
  ["an auditor's key", AUDITOR],
  ["an administrator's key", current.administrators?.keys[0]],
  ["a replica's key", current.replicas[0]?.hostKey],
  ['the issuing key of "acme"', ACME],
  ["no sound Ed25519 key", "00".repeat(32)],
])("an issuing key is refused if it is %s", (use, key) => {
  expect(() => shown({ ...issuers, cedar: present(key, use) })).toThrow(use);
});

test("issuers are limited in number", () => {
  const many = (length: number) =>
    Object.fromEntries(Array.from({ length }, (_, i) => [`org ${i}`, idOf(i)]));
  draftNext(survey, having(many(ISSUERS_MAX)));
  expect(() => shown(many(ISSUERS_MAX + 1))).toThrow(`1 to ${ISSUERS_MAX}`);
});

test("other changes and a restore keep the issuers", async () => {
  const intents: Intent[] = [
    { type: "add", card: await makeCard(survey, "db7.example.org") },
    { type: "quota", quota: { quotaBytes: 2 ** 30 } },
    { type: "clients", change: { type: "admit-anyone" } },
    { type: "clients", change: { type: "remove-clients", clients: [CLIENT], dropsNames: true } },
    { type: "clients", change: { type: "add-clients", clients: [NEW], only: true } },
  ];
  const last = intents.reduce((each, intent) => surveyAfter(each, draftNext(each, intent)), survey);
  expect(last.current.admission.issuers).toEqual(issuers);
  expect((await termsAfter(exportOf(last.current), {}, () => undefined)).issuers).toEqual(issuers);
});

test("a user loses its leases with its organisation's issuer, and not with a list of keys", () => {
  const open = surveyAfter(survey, draftNext(survey, { type: "clients", change: { type: "admit-anyone" } }));
  const lossBy = (before: typeof survey, intent: Intent) => {
    const change = { description: encodeDescription(draftNext(before, intent)) } as Reconfiguration;
    return clientChangesAfter(before.current)(change)?.lossOf(userIdOf("acme", "ann", digestOf));
  };
  expect([lossBy(survey, having({})), lossBy(open, having({}))]).toEqual(["admission", "admission"]);
  expect(
    lossBy(open, { type: "clients", change: { type: "add-clients", clients: [NEW], only: true } }),
  ).toBeNull();
});
