import { hash, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { fromHex } from "@destiny/core/wire/hex";
import { openBls } from "@destiny/crypto/bls/open";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import { approvedStatementOf, NO_EVIDENCE } from "@destiny/node/configuration/approval-file";
import { reportDataOf } from "@destiny/signer/card";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { makeSignerCard, readmitted, withExternalSigners } from "@destiny/testkit/node/signer-cards";
import { reportOf } from "@destiny/testkit/snp/test-chip";
import { createTestChip, policyOf } from "@destiny/testkit/snp/test-root";
import { expect, test } from "vitest";
import type { KnownSigners } from "../changes/known-signers.ts";
import { approveSigner, type ReplacementRequest } from "./approve-signer.ts";

const seed = randomBytes(32);
const administrators = { keys: [publicKeyOf(seed)], threshold: 1 };
const lost = makeSignerCard();
const other = makeSignerCard();
const card = makeSignerCard();
const survey = withExternalSigners(await makeSurvey({ administrators }), [lost, other]);
const offline = { epochs: survey.epochs, signers: null };

async function approve(changes: Partial<ReplacementRequest>, known: KnownSigners = survey) {
  return (await approveSigner(known, { card, member: 0, seeds: [seed], ...changes })).approval;
}

test("an approval names cluster, host, predecessor and card, under the administrator's signature", async () => {
  const approval = await approve({ seeds: [seed, seed] });
  expect(approval).toMatchObject({
    cluster: survey.cluster,
    hostKey: survey.current.replicas[0]?.hostKey,
    evidence: NO_EVIDENCE,
    replaces: lost.bootEpoch,
    bootEpoch: card.bootEpoch,
    approvals: [{ key: publicKeyOf(seed) }],
  });
  const publicKey = fromHex(publicKeyOf(seed));
  const signature = fromHex(approval.approvals[0]?.signature ?? "");
  expect(openEd25519().verify({ publicKey, signature, message: approvedStatementOf(approval, card) })).toBe(
    true,
  );
});

test("the predecessor is the signer that the members report, or without them the one that is named", async () => {
  const between = makeSignerCard();
  const known = { ...survey, signers: [readmitted(between)] };
  expect((await approve({}, known)).replaces).toBe(between.bootEpoch);
  await expect(approve({ replaces: lost.bootEpoch }, known)).rejects.toThrow(
    `has the boot epoch ${between.bootEpoch}`,
  );
  await expect(approve({ card: between }, known)).rejects.toThrow("already has the signer");
  await expect(approve({ card: lost }, known)).rejects.toThrow("replica 0 has or had");
  await expect(approve({ card: between, member: 1 }, known)).rejects.toThrow("replica 0 has or had");
  expect((await approve({ replaces: 5 }, offline)).replaces).toBe(5);
  await expect(approve({}, offline)).rejects.toThrow("give --replaces");
  await expect(approve({ replaces: card.bootEpoch }, offline)).rejects.toThrow("that of the lost one");
});

test.each<[string, Partial<ReplacementRequest>]>([
  ["is no administrator's", { seeds: [seed, randomBytes(32)] }],
  ["replica 2 has no external signer", { member: 2 }],
  ["there is no replica 3", { member: 3 }],
  ["--certificates list", { card: { ...card, scheme: "multisig" } }],
  ["replica 1 has or had", { card: { ...card, shareKey: other.shareKey } }],
  ["replica 1 has or had", { card: { ...card, bootEpoch: other.bootEpoch } }],
  ["replica 2 has or had", { card: { ...card, identityKey: survey.current.replicas[2]?.hostKey ?? "" } }],
  ["an administrator has or had", { card: { ...card, identityKey: publicKeyOf(seed) } }],
  ["an unsound key", { card: { ...card, shareKey: `01${"00".repeat(31)}` } }],
  ["an unsound key", { card: { ...card, identityKey: `01${"00".repeat(31)}` } }],
  ["an unsound key", { card: { ...card, identityKey: card.shareKey } }],
  ["give --evidence FILE and --policy FILE", { card: { ...card, tier: "T3" } }],
  ["give --evidence FILE and --policy FILE", { card: { ...card, tier: "T3" }, policyPath: "policy.json" }],
  ["meets no policy", { policyPath: "policy.json" }],
])("refused: %s", (words, changes) => expect(approve(changes)).rejects.toThrow(words));

test("a protocol without readmissions is told to rotate", async () => {
  const byzantine = withExternalSigners(
    await makeSurvey({ administrators, protocol: "dqpbft", replicas: 4 }),
    [lost],
  );
  await expect(approve({}, byzantine)).rejects.toThrow("dqpbft admits no new signer");
});

test("a key for multi-signatures needs its own proof of possession", async () => {
  const cryptography = signerCryptographyOf(openBls(() => undefined));
  const draw = () => makeSignerCard({ scheme: "multisig" }, cryptography);
  const old = draw();
  const next = draw();
  await cryptography.close();
  const schemes = { commits: "multisig", replies: "list" } as const;
  const known = withExternalSigners(await makeSurvey({ administrators, schemes }), [old]);
  expect((await approve({ card: next }, known)).approvals).toHaveLength(1);
  await expect(approve({ card: { ...next, shareProof: old.shareProof } }, known)).rejects.toThrow(
    "false proof",
  );
});

test("the approval of an attested signer names its report, and the report of another card is refused", async () => {
  const chip = await createTestChip();
  const attested = makeSignerCard({ tier: "T3" });
  const report = reportOf(chip, reportDataOf(attested));
  const files = { evidencePath: `${survey.clientFile}.evidence`, policyPath: `${survey.clientFile}.policy` };
  const evidence = {
    format: 1,
    provider: "sev_guest",
    report: report.toString("hex"),
    certificates: chip.table,
  };
  writeFileSync(files.evidencePath, JSON.stringify(evidence));
  writeFileSync(files.policyPath, JSON.stringify(policyOf(chip)));
  expect((await approve({ card: attested, ...files })).evidence).toBe(hash("sha256", report, "hex"));
  await expect(approve({ card: makeSignerCard({ tier: "T3" }), ...files })).rejects.toThrow("is refused");
});
