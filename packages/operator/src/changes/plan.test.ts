import { randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { fingerprintOfCard } from "@destiny/node/configuration/member-card";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { agreeingReports } from "./ask-machine.ts";
import { readChangeFile, writeChangeFile } from "./change-file.ts";
import { seedsAtHand, submitterSeed } from "./cluster-folder.ts";
import { draftNext } from "./draft.ts";
import { checkProposal, checkReachable, propose, proposeCancellation } from "./plan.ts";
import { describeProgress } from "./progress.ts";
import { approve, digestOfProposal, missingApprovals } from "./proposal.ts";
import { describeDifference } from "./review/difference.ts";
import { seatsOf, withSeats } from "./seats.ts";
import { judgeRound } from "./watch.ts";

const seeds = [randomBytes(32), randomBytes(32), randomBytes(32)] as const;
const administrators = { keys: seeds.map(publicKeyOf), threshold: 2 };
const survey = await makeSurvey({ replicas: 5, administrators, service: { name: "shop", version: "1" } });
const { current } = survey;
const card = await makeCard(survey, "db7");
const next = draftNext(survey, { type: "replace", member: 2, card });
const proposal = propose(survey, next, {});
const waiting = { ...survey, serial: 1, pending: proposal };

function reportOf(fields: Partial<MachineReport> = {}): MachineReport {
  return {
    hostKey: "",
    role: "member",
    epoch: 0,
    serial: 0,
    pending: null,
    unready: null,
    failure: null,
    fetched: null,
    isStable: true,
    engine: { version: "0.5.0", featureLevel: NEWEST_FEATURE_LEVEL },
    standbyKey: null,
    services: [{ name: "shop", version: "1" }],
    signers: [],
    addresses: [],
    ...fields,
  };
}

test("a lower f, and fewer than n − f required members, are refused", () => {
  const smaller = draftNext(survey, { type: "remove", member: 0 });
  expect(() => propose(survey, smaller, {})).toThrow("--lower-f");
  expect(describeDifference(current, propose(survey, smaller, { lowerF: true }))[0]).toBe(
    "epoch 0 -> 1: n 5 -> 4, f 2 -> 1",
  );
  expect(propose(survey, next, { without: [0, 1] }).required).toHaveLength(3);
  expect(() => propose(survey, next, { without: [0, 1, 3] })).toThrow(
    "3 of the 5 next members must be ready",
  );
});

test("too few next members, and a version that none has, are refused", () => {
  const reports = [reportOf(), null, reportOf(), null, reportOf()];
  checkReachable(next, reports);
  expect(() => checkReachable(next, reports.with(2, null))).toThrow("start replicas 1, 2, 3");
  expect(() => checkReachable({ ...next, service: { name: "shop", version: "2" } }, reports)).toThrow(
    "no replica has version 2",
  );
});

test("where a description names no service, next members with different services are refused", () => {
  const { service: _, ...unnamed } = next;
  const store = reportOf({ services: [{ name: "key-value", version: "1" }] });
  expect(() => checkReachable(unnamed, [reportOf(), reportOf(), store, null, null])).toThrow(
    'different services ("shop", "key-value")',
  );
});

test("the same change resumes, also without a member or with a new signer; another needs a choice", () => {
  expect(propose(waiting, next, {})).toBe(proposal);
  expect(propose(waiting, next, { without: [0] }).serial).toBe(2);
  const { signer, commitKey } = card;
  const readmitted = withSeats(
    next,
    seatsOf(next).map((seat) =>
      seat.member === 0
        ? {
            ...seat,
            signer: { ...signer, identityKey: administrators.keys[0] ?? "" },
            commitKey: { ...commitKey, publicKey: administrators.keys[1] ?? "" },
          }
        : seat,
    ),
  );
  expect(propose(waiting, readmitted, {}).serial).toBe(2);
  const other = draftNext(survey, { type: "add", card });
  expect(() => propose(waiting, other, {})).toThrow("another change is pending");
  expect(propose(waiting, other, { replacePending: true }).serial).toBe(2);
});

test("a file's change is refused if it is outdated, foreign or contradicts itself", () => {
  checkProposal(waiting, proposal);
  expect(() => checkProposal({ ...survey, serial: 2 }, proposal)).toThrow("draft it again");
  expect(() => checkProposal(surveyAfter(survey, proposal.next ?? current), proposal)).toThrow(
    "already begun epoch 1",
  );
  expect(() => checkProposal(survey, { ...proposal, cluster: "0".repeat(64) })).toThrow("another cluster");
  const required = [...proposal.required, card.gatewayKey];
  expect(() => checkProposal(survey, { ...proposal, required })).toThrow("contradicts");
});

test("an approval counts once, through a file, and only for its change and from an administrator", () => {
  const path = join(dirname(survey.clientFile), "change.json");
  writeChangeFile(path, approve(proposal, current, [seeds[0], seeds[0]]));
  const read = readChangeFile(path);
  expect(missingApprovals(approve(read, current, [seeds[0]]), current)).toBe(1);
  expect(missingApprovals(approve(read, current, [seeds[1]]), current)).toBe(0);
  expect(approve({ ...read, serial: 2 }, current, []).approvals).toEqual([]);
  expect(() => approve(read, current, [randomBytes(32)])).toThrow("no administrator's");
});

test("the keys at hand are admin.key, or the hosts' keys where there are no administrators", async () => {
  expect(seedsAtHand(survey)).toEqual([]);
  const closed = await makeSurvey({ admission: [] });
  expect(seedsAtHand(closed).map(publicKeyOf)).toEqual(closed.current.administrators?.keys);
  expect(submitterSeed(closed)).toHaveLength(32);
  expect(() => submitterSeed(closed, seeds[0])).toThrow("--client-key");
  const old = { ...closed, current: { ...closed.current, administrators: undefined } };
  expect(seedsAtHand(old).map(publicKeyOf)).toEqual(old.current.replicas.map(({ hostKey }) => hostKey));
});

test("the difference names the card's fingerprint, and nothing that stays", () => {
  expect(describeDifference(current, propose(survey, next, { without: [4] }))).toEqual([
    "epoch 0 -> 1: n stays 5, f stays 2",
    "  replica 2 moves from 127.0.0.1:21006 to db7:7100 (clients 7101)",
    `  replica 2 gets new keys with the fingerprint ${fingerprintOfCard(card)}`,
    "  replica 4 need not be ready",
  ]);
});

test.each<[string, Partial<Genesis>]>([
  ["protocol", { protocol: "dqpbft" }],
  ["pipeline: 16 -> 1", { parameters: { ...next.parameters, pipeline: 1 } }],
  ["founding data", { founding: 1 }],
  [`client ${card.hostKey} is added`, { admission: { type: "list", clients: [card.hostKey] } }],
  ["access rules", { access: [{ clients: ["anyone"], read: [""], write: [] }] }],
  [`administrator ${card.hostKey} is added`, { administrators: { keys: [card.hostKey], threshold: 1 } }],
  ["need 1 of 3", { administrators: { ...administrators, threshold: 1 } }],
  [
    "replica 0 gets a new key for replies",
    withSeats(
      next,
      seatsOf(next).map((seat) => ({ ...seat, replyKey: seat.commitKey })),
    ),
  ],
])("an edited change.json cannot hide: %s", (words, edit) => {
  expect(describeDifference(current, { ...proposal, next: { ...next, ...edit } }).join("\n")).toContain(
    words,
  );
});

test("only what f + 1 members report counts", () => {
  const reports = [1, 7, 1, 2].map((serial) => reportOf({ serial }));
  expect(agreeingReports(reports, 2, ({ serial }) => serial).map(({ serial }) => serial)).toEqual([1]);
});

test("a watcher learns who is not ready and why, and believes an end only from f + 1 members", () => {
  const watched = { ...proposal, digest: digestOfProposal(proposal) };
  const ready = proposal.required.slice(0, 1);
  const readmitted = proposal.required.slice(4);
  const holding = reportOf({ serial: 1, pending: { change: "", digest: watched.digest, ready, readmitted } });
  const failed = reportOf({ serial: 1, failure: "convert has thrown" });
  const present = [holding, null, holding, failed, holding];
  const later = [holding, null, reportOf({ fetched: 0.615 }), reportOf({ unready: "no version 2" }), holding];
  const progress = judgeRound(current, watched, { present, next: later });
  expect(typeof progress === "object" && describeProgress(progress)).toEqual([
    "ready: 1 of 5",
    "replica 1 does not answer at 127.0.0.1:21004",
    "replica 2 is fetching the state: 61 %",
    "replica 3 is not ready: no version 2",
    "replica 4 has got a new signer since the change was drafted",
  ]);
  const gone = { present: [failed, null, failed, failed, holding], next: later };
  expect(() => judgeRound(current, watched, gone)).toThrow("the data is unchanged: convert has thrown");
  const cancellation = { ...proposeCancellation(waiting), digest: "" };
  expect(judgeRound(current, cancellation, gone)).toBe("unseen");
  expect(
    judgeRound(current, cancellation, { present: Array(3).fill(reportOf({ serial: 2 })), next: [] }),
  ).toBe("cancelled");
});
