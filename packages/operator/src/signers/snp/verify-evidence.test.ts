import { hash } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { reportDataOf, type SignerCard } from "@destiny/signer/card";
import { MEASUREMENT, reportOf, type TestChip } from "@destiny/testkit/snp/test-chip";
import {
  type ChipOptions,
  createTestChip,
  FIRMWARE,
  policyOf,
  tableOf,
} from "@destiny/testkit/snp/test-root";
import { expect, test } from "vitest";
import { certificatesOfTable } from "./certificates.ts";
import { type EvidenceCheck, verifyEvidence } from "./verify-evidence.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-evidence-"));
const milan = await createTestChip();
const card: SignerCard = {
  format: 1,
  tier: "T3",
  address: { host: "signer.example.org", port: 7400 },
  certificate: "01".repeat(32),
  scheme: "list",
  bootEpoch: 5,
  identityKey: "02".repeat(32),
  shareKey: "03".repeat(32),
  shareProof: "",
  signature: "",
};

function file(name: string, contents: string | Uint8Array): string {
  writeFileSync(join(folder, name), contents);
  return join(folder, name);
}

interface Case extends Partial<EvidenceCheck> {
  readonly chip?: TestChip;
  readonly changes?: Record<number, string>;
  readonly evidence?: object;
  readonly policy?: object;
}

function verify({ chip = milan, changes, evidence, policy, ...check }: Case): string {
  const report = reportOf(chip, reportDataOf(card), changes).toString("hex");
  const written = { format: 1, provider: "sev_guest", report, certificates: chip.table, ...evidence };
  const evidencePath = file("evidence.json", JSON.stringify(written));
  const policyPath = file("policy.json", JSON.stringify({ ...policyOf(chip), ...policy }));
  return verifyEvidence({ card, evidencePath, policyPath, now: new Date("2025-01-01"), ...check });
}

function refusalOf(one: Case): string {
  try {
    return `accepted: ${verify(one)}`;
  } catch (error) {
    if (error instanceof ConfigurationError) return error.message;
    throw error;
  }
}

test.each(["02", "03", "05"])("a report of version %s for the card gives its digest", (version) => {
  const report = reportOf(milan, reportDataOf(card), { 0: version });
  expect(verify({ evidence: { report: report.toString("hex") } })).toBe(hash("sha256", report, "hex"));
});

test.each<Partial<SignerCard>>([
  { identityKey: "04".repeat(32) },
  { shareKey: "04".repeat(32) },
  { certificate: "04".repeat(32) },
  { bootEpoch: 6 },
  { address: { host: "signer.example.org", port: 7401 } },
])("the report does not fit a card with %j", (change) => {
  expect(refusalOf({ card: { ...card, ...change } })).toContain("made for another card");
});

test.each<[string, number, string, string]>([
  ["a migration agent", 0x0a, "07", "allows a migration agent"],
  ["debugging", 0x0a, "0b", "allows debugging"],
  ["a lower privilege", 0x30, "01", "privilege level 1"],
  ["a request by the hypervisor", 0x30, "ffffffff", "privilege level 4294967295"],
  ["another chip than its VCEK", 0x1d8, "00".repeat(8), "issued for another chip"],
  ["a masked chip", 0x1a0, "00".repeat(64), "names no chip"],
  ["newer firmware than its VCEK", 0x186, "09", "not issued for the report's firmware (snp 9)"],
  ["old current firmware", 0x3e, "07", "the current firmware is too old"],
  ["old committed firmware", 0x1e6, "07", "the committed firmware is too old"],
  ["a launch under old firmware", 0x1f6, "07", "the launch firmware is too old"],
  ["one old part beside a newer part", 0x1f6, "07ff", "the launch firmware is too old"],
  ["version 1", 0, "01", "has version 1"],
  ["a cloud provider's key", 0x48, "04", "(VLEK), which is not supported"],
  ["no key", 0x48, "1c", "not signed by the chip's key"],
  ["another algorithm", 0x34, "02", "not signed by the chip's key"],
])("a truly signed report with %s is refused", (_, at, bytes, message) => {
  expect(refusalOf({ changes: { [at]: bytes } })).toContain(message);
});

test.each<[ChipOptions, string]>([
  [{ expired: "ARK" }, "the ARK is valid from"],
  [{ expired: "ASK" }, "the ASK is valid from"],
  [{ isAskLeaf: true }, "(the ASK) is missing"],
  [{ layout: 2 }, "not that of a Milan, Genoa or Turin processor"],
])("a chain with %j is refused", async (options, message) => {
  expect(refusalOf({ chip: await createTestChip(options) })).toContain(message);
});

test("certificates with the right names under another root are refused, also beside the trusted ones", async () => {
  const chip = await createTestChip();
  const derOf = ({ table }: TestChip): Buffer[] =>
    certificatesOfTable(Buffer.from(table, "hex")).map(({ raw }) => raw);
  const refusals = [1, 2, 3].map((own) => {
    const certificates = tableOf([...derOf(chip).slice(0, own), ...derOf(milan).slice(own)]).toString("hex");
    return refusalOf({ chip, policy: policyOf(milan), evidence: { certificates } });
  });
  const parts = ["(the ASK) is missing", "(the ARK) is missing", "is not among the policy's"];
  expect(refusals).toEqual(parts.map((part) => expect.stringContaining(part)));
});

test("Turin's firmware is read in its own layout, and needs a minimum for its fifth part", async () => {
  const chip = await createTestChip({ layout: 1 });
  const under = (minimum: object): string =>
    refusalOf({ chip, policy: policyOf(chip, { ...FIRMWARE, ...minimum }) });
  expect(under({ fmc: 1 })).toMatch(/^accepted/);
  expect(under({ fmc: 2 })).toContain("fmc has version 1");
  expect(under({ fmc: 1, snp: 9 })).toContain("snp has version 8");
  expect(under({})).toContain('must have "fmc" for Turin');
});

test("certificates from files stand in for an empty or a damaged table", () => {
  const [vcek, ...chain] = certificatesOfTable(Buffer.from(milan.table, "hex"));
  const pem = Buffer.from(`\ufeff${chain.join("").replaceAll("\n", "\r\n")}`);
  const certificatePaths = [file("chain.pem", pem), file("vcek.der", vcek?.raw ?? "")];
  for (const certificates of [
    "",
    "00".repeat(4_096),
    milan.table.slice(0, 400),
    "ff".repeat(30),
    "ff".repeat(999),
  ]) {
    expect(refusalOf({ evidence: { certificates } })).toContain("with --certificates");
    expect(refusalOf({ evidence: { certificates }, certificatePaths })).toMatch(/^accepted/);
  }
});

test("a policy may have hex in upper case, fingerprints with colons, and another privilege level", () => {
  const roots = [
    { sha256: milan.root.toUpperCase().replaceAll(/..(?!$)/g, "$&:"), minimumFirmware: FIRMWARE },
  ];
  const policy = { measurements: ["11".repeat(48), MEASUREMENT.toUpperCase()], roots, vmpl: 2 };
  expect(refusalOf({ policy, changes: { 48: "02" } })).toMatch(/^accepted/);
});

const ROOT = { sha256: milan.root, minimumFirmware: FIRMWARE };

test.each<[string, Case]>([
  ['"measurements": must be a list of at least one', { policy: { measurements: [] } }],
  ['"measurements[0]": must be a launch measurement, as 96 hex digits', { policy: { measurements: ["5a"] } }],
  ['(did you mean "measurements"?)', { policy: { measurement: [] } }],
  ['"roots[0].minimumFirmware": must be an object', { policy: { roots: [{ sha256: milan.root }] } }],
  ["must name each root once", { policy: { roots: [ROOT, ROOT] } }],
  ['"report": must be bytes in hex', { evidence: { report: "0g" } }],
  ["the report has 0 bytes", { evidence: { report: "" } }],
  ["only AMD SEV-SNP is supported", { evidence: { provider: "tdx_guest" } }],
  ["is larger than 1 MiB", { evidence: { certificates: "00".repeat(600_000) } }],
  ["not that of an attested signer", { card: { ...card, tier: "T2" } }],
  ["has no certificate", { certificatePaths: [file("empty.pem", "")] }],
  ["certificate 1 is damaged", { certificatePaths: [file("short.der", Uint8Array.of(0x30, 0x82, 9))] }],
])("a wrong file gives: %s", (message, one) => {
  expect(refusalOf(one)).toContain(message);
});
