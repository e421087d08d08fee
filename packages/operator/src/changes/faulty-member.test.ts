import { idleReportOf } from "@destiny/node/host/machine-report";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { draftNext } from "./draft.ts";
import { checkProposal, checkReachable, propose, proposeCancellation } from "./plan.ts";
import { digestOfProposal } from "./proposal.ts";
import { checkNeedsNoRaise, isReportedOutside, reportedProgramOf } from "./reported-program.ts";
import { describeDifference } from "./review/difference.ts";
import { seatsOf } from "./seats.ts";
import { withUsableStandbyKeys } from "./standby-keys.ts";
import { upgraded } from "./upgraded.ts";
import { judgeRound } from "./watch.ts";

const survey = await makeSurvey({ service: { name: "shop", version: "1" } });
const { current } = survey;
const intent = { type: "replace", member: 2, card: await makeCard(survey, "db7") } as const;
const next = draftNext(survey, intent);
const proposal = propose(survey, next, {});
const A = "a".repeat(64);
const B = "b".repeat(64);
const second = { name: "shop", version: "2" };
const reportOf = (name: string) =>
  idleReportOf({ hostKey: "", role: "member", epoch: current, services: [{ name, version: "1" }] });

test("one member that calls everybody ready hides no obstacle", () => {
  const digest = digestOfProposal(proposal);
  const saying = (ready: readonly string[]) => ({
    ...reportOf("shop"),
    serial: 1,
    pending: { change: "", digest, ready, readmitted: [] },
  });
  const honest = saying(proposal.required.slice(1));
  const present = [saying(proposal.required), honest, honest];
  const progress = judgeRound(current, { ...proposal, digest }, { present, next: present });
  expect(progress).toMatchObject({ ready: 2, obstacles: [{ member: 0 }] });
});

test("a member that need not be ready cannot block a change by naming another service", () => {
  const { service: _, ...unnamed } = next;
  const reports = ["other", "shop", "shop"].map(reportOf);
  expect(() => checkReachable(unnamed, reports, proposal.required)).toThrow("--without");
  checkReachable(unnamed, reports, proposal.required.slice(1));
});

test("a readmitted signer with its host's key does not spoil the description", () => {
  const [seat] = seatsOf(current);
  const shareKey = intent.card.commitKey.publicKey;
  const signer = { bootEpoch: 9, identityKey: seat?.hostKey ?? "", shareKey, shareProof: "" };
  expect(draftNext({ ...survey, signers: [signer] }, intent)).toEqual(next);
});

test("a missing, invalid or copied standby key is named, and --without goes on", async () => {
  const large = await makeSurvey({ schemes: { commits: "list", replies: "threshold" } });
  const [own, card] = await Promise.all([makeCard(large, "a"), makeCard(large, "b")]);
  const replace = { type: "replace", member: 2, card } as const;
  const unproven = { publicKey: card.replyKey.publicKey, proof: own.replyKey.proof };
  for (const lie of [null, { publicKey: "x", proof: "" }, unproven, own.replyKey]) {
    const told = { ...large, standbyKeys: [lie, own.replyKey, own.replyKey] };
    const draft = async (without: number[]) =>
      draftNext(await withUsableStandbyKeys(told, replace, without), replace);
    await expect(draft([])).rejects.toThrow("replica 0 has not reported its own key");
    expect(seatsOf(await draft([0]))[1]?.replyKey).toEqual(own.replyKey);
  }
});

test("a late cancellation says that the change has taken effect", () => {
  const cancellation = proposeCancellation({ ...survey, serial: 1 });
  expect(() => checkProposal(surveyAfter(survey, next), cancellation)).toThrow("too late to cancel");
});

test("an upgrade names the program that most members have, and the difference shows its digest", () => {
  const programsOf = (...digests: string[]) => ({
    programs: digests.map((loadedDigest, member) => ({ member, services: [second], loadedDigest })),
  });
  expect(reportedProgramOf(programsOf(B, A, A), "2")).toBe(A);
  expect(() => reportedProgramOf(programsOf(B, A), "2")).toThrow("--program FILE");
  const upgrade = draftNext(survey, { type: "upgrade", service: second, programDigest: A });
  expect(describeDifference(current, { ...proposal, next: upgrade }).join()).toContain(A);
  expect(draftNext(surveyAfter(survey, upgrade), intent).programDigest).toBe(A);
  expect(() => upgraded(upgrade, { service: second, programDigest: B })).toThrow("a new version");
  expect(upgraded(upgrade, { service: second, programDigest: B, sourceDigest: A }).programDigest).toBe(B);
});

test("an upgrade is refused if f + 1 members say that its version needs a raise, and not for one", () => {
  const checkWith = (...reports: string[][]) => {
    const programs = reports.map((needingRaise, member) => ({ member, services: [second], needingRaise }));
    return () => checkNeedsNoRaise({ current, programs }, "2");
  };
  expect(checkWith(["2"], [], ["3"])).not.toThrow();
  expect(checkWith(["2"], ["2", "3"], [])).toThrow("first run destiny upgrade without a version");
});

test("an upgrade that names no digest says so", () => {
  const plain = upgraded(current, { service: second });
  expect(plain).not.toHaveProperty("programDigest");
  expect(describeDifference(current, { ...proposal, next: plain }).join()).toContain("names no digest");
});

test("one member neither ends nor resumes the counting of collections", () => {
  const uncounted = upgraded(current, { isOutsideRealm: true });
  const after = (from: typeof current, reports: string[][], service?: typeof second) => {
    const programs = reports.map((outsideRealm, member) => ({ member, services: [second], outsideRealm }));
    const isOutsideRealm = isReportedOutside({ current: from, programs }, service?.version);
    return upgraded(from, { service, isOutsideRealm }).parameters.uncountedCollections;
  };
  expect(after(current, [["1"], [], []])).toBeUndefined();
  expect(after(current, [["1"], ["1"]])).toBe(true);
  expect(after(uncounted, [["1"], [], []])).toBe(true);
  expect(after(uncounted, [[], []])).toBe(true);
  expect(after(uncounted, [[], [], []])).toBeUndefined();
  expect(after(uncounted, [["1", "2"], ["1"]], second)).toBeUndefined();
});
