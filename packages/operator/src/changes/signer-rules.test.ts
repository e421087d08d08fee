import { fromHex } from "@destiny/core/wire/hex";
import { flawOfExternalSigners } from "@destiny/node/configuration/change-flaws";
import { entryOfSigner } from "@destiny/node/configuration/signer-card";
import { fingerprintOfSigner } from "@destiny/signer/card";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { makeSignerCard, readmitted, withExternalSigners } from "@destiny/testkit/node/signer-cards";
import { expect, test } from "vitest";
import { draftNext } from "./draft.ts";
import { checkProposal, propose } from "./plan.ts";
import { describeDifference } from "./review/difference.ts";
import { type Seat, seatsOf, withSeats } from "./seats.ts";

const first = makeSignerCard();
const signerCard = makeSignerCard();
const hostsOwn = makeSignerCard();
const survey = withExternalSigners(await makeSurvey({ replicas: 4 }), [first, makeSignerCard()]);
const embedded = await makeCard(survey, "db7");
const card = { ...embedded, ...entryOfSigner(signerCard) };
const removal = { type: "remove", member: 3 } as const;

test("a readmitted signer stays external, and the difference has its fingerprint", () => {
  const later = { ...survey, signers: [readmitted(signerCard)] };
  const next = draftNext(later, removal);
  expect(seatsOf(next)[0]).toMatchObject(entryOfSigner(signerCard));
  expect(describeDifference(survey.current, propose(later, next, {}))).toContain(
    `  replica 0 has the external signer ${fingerprintOfSigner(signerCard)}`,
  );
});

test("a new external signer needs its own card, which must be the one in the member's card", () => {
  const next = draftNext(survey, { type: "add", card });
  expect(() => propose(survey, next, { allowEmbeddedSigner: true })).toThrow(
    "give its signer-card.json with --signer",
  );
  const forged = draftNext(survey, { type: "add", card: { ...embedded, ...entryOfSigner(hostsOwn) } });
  expect(() => propose(survey, forged, { signerCard })).toThrow("do not approve this change");
  const half = draftNext(survey, { type: "add", card: { ...card, commitKey: embedded.commitKey } });
  expect(() => propose(survey, half, { signerCard })).toThrow("do not approve this change");
  const lines = describeDifference(survey.current, propose(survey, next, { signerCard }));
  expect(lines.filter((line) => /signer/i.test(line))).toEqual([
    `  replica 4 has the external signer ${fingerprintOfSigner(signerCard)}`,
  ]);
});

test("a signer that was admitted for one member does not enter with another host", () => {
  const later = { ...survey, signers: [readmitted(signerCard)] };
  const next = draftNext(later, { type: "replace", member: 0, card });
  expect(() => propose(later, next, { signerCard })).toThrow("none is used twice");
});

test("a member without an external signer enters only with the flag, and the difference begins with a warning", () => {
  const next = draftNext(survey, { type: "replace", member: 0, card: embedded });
  expect(() => propose(survey, next, {})).toThrow("--allow-embedded-signer");
  expect(() => propose(survey, next, { signerCard, allowEmbeddedSigner: true })).toThrow(
    "brings in no external signer",
  );
  const lines = describeDifference(survey.current, propose(survey, next, { allowEmbeddedSigner: true }));
  expect(lines[1]).toContain("WARNING: replica 0 has NO EXTERNAL SIGNER");
});

test.each<[string, number, Partial<Seat>]>([
  ["another signer", 0, entryOfSigner(hostsOwn)],
  ["another key for commits", 0, { commitKey: embedded.commitKey }],
  ["no mark", 0, { signer: { identityKey: first.identityKey, bootEpoch: first.bootEpoch } }],
  ["a mark on an embedded signer", 2, entryOfSigner(hostsOwn)],
])("an edited change.json is refused if a member that stays has %s", (_, position, edit) => {
  const next = draftNext(survey, removal);
  const seats = seatsOf(next).map((seat, at) => (at === position ? { ...seat, ...edit } : seat));
  const proposal = { ...propose(survey, next, {}), next: withSeats(next, seats) };
  expect(() => checkProposal(survey, proposal)).toThrow(`does not name the signer of replica ${position}`);
});

test("a change that was drafted before a readmission does not bring the replaced signer back", () => {
  const proposal = propose(survey, draftNext(survey, removal), {});
  expect(() => checkProposal({ ...survey, signers: [readmitted(signerCard)] }, proposal)).toThrow(
    "draft it again",
  );
});

test("a member is not ready for a description that takes another member's external signer away", () => {
  const admitted = {
    bootEpoch: signerCard.bootEpoch,
    identityKey: fromHex(signerCard.identityKey),
    shareKey: fromHex(signerCard.shareKey),
  };
  const none = () => undefined;
  const one = (position: number) => (position === 0 ? admitted : undefined);
  const stale = draftNext(survey, removal);
  const fresh = draftNext({ ...survey, signers: [readmitted(signerCard)] }, removal);
  const unmarked = withSeats(
    stale,
    seatsOf(stale).map((seat) => ({ ...seat, signer: { ...seat.signer, external: undefined } })),
  );
  const replaced = draftNext(survey, { type: "replace", member: 0, card });
  for (const [next, admittedAt] of [
    [stale, none],
    [fresh, one],
    [replaced, one],
  ] as const)
    expect(flawOfExternalSigners(survey.current, next, admittedAt)).toBeNull();
  for (const [next, admittedAt] of [
    [stale, one],
    [fresh, none],
    [unmarked, none],
  ] as const)
    expect(flawOfExternalSigners(survey.current, next, admittedAt)).toContain("that replica 0 has");
});

test("no key that a replica holds or has held becomes an administrator's", () => {
  const admins = (id: number) =>
    ({
      type: "admins",
      administrators: { keys: [survey.current.replicas[id]?.hostKey ?? ""], threshold: 1 },
    }) as const;
  expect(() => draftNext(survey, admins(2))).toThrow("administrators whose keys no replica holds");
  const later = surveyAfter(survey, draftNext(survey, removal));
  expect(() => propose(later, draftNext(later, admins(3)), {})).toThrow("is or was a key of replica 3");
});
