import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { requestChecks } from "../clients/client-checks.ts";
import { Request } from "../clients/request.ts";
import type { Hash } from "../value.ts";
import { applyVerdicts } from "../verdicts.ts";
import { ADMINISTRATORS_MAX } from "./approval.ts";
import { encodeReadmission, Readmission, type ReadmissionApprovals, readmissionOf } from "./readmission.ts";

const hash: Hash = (bytes) => createHash("sha256").update(bytes).digest("binary");
const identityKey = Uint8Array.of(1);
const shareKey = Uint8Array.of(2);
const attestation = Uint8Array.of(3);
const subsystem = {
  bootEpoch: 7,
  tier: 1,
  identityKey,
  shareKey,
  shareProof: new Uint8Array(0),
  attestation,
};
const approval = { key: "k".repeat(32), signature: new Uint8Array(64).fill(9), valid: null };
const approved = { evidence: "e".repeat(32), digest: "d".repeat(32), approvals: [approval, approval] };

const encode = (approvals: ReadmissionApprovals | null): Uint8Array =>
  encodeReadmission(new Readmission(2, 5, subsystem, approvals));

function requestOf(operation: Uint8Array): Request {
  const fields = { client: "h".repeat(32), timestamp: 1, operations: [operation] };
  return Request.create(fields, hash, () => new Uint8Array(64));
}

test("a readmission without approvals has the bytes of the released versions", () => {
  const fields = "02 0200 050000000000 070000000000 01 0100000001 0100000002 00000000 0100000003";
  expect(Buffer.from(encode(null)).toString("hex")).toBe(fields.replaceAll(" ", ""));
  expect(readmissionOf(requestOf(encode(null)))?.approved).toBeNull();
});

test("approvals are read back without a verdict, whatever their sender has noted", () => {
  const noted = { ...approved, approvals: [{ ...approval, valid: true }, approval] };
  expect(readmissionOf(requestOf(encode(noted)))?.approved).toEqual(approved);
});

test("approvals that are cut short, followed by more bytes or too many make no readmission", () => {
  const whole = encode(approved);
  for (let length = encode(null).length + 1; length < whole.length; length += 1)
    expect(readmissionOf(requestOf(whole.slice(0, length)))).toBeNull();
  expect(readmissionOf(requestOf(Uint8Array.of(...whole, 0)))).toBeNull();
  const approvals = Array.from({ length: ADMINISTRATORS_MAX + 1 }, () => approval);
  expect(readmissionOf(requestOf(encode({ ...approved, approvals })))).toBeNull();
});

test("every approval is checked once, also where the request and its attestation have their verdicts", () => {
  const request = requestOf(encode(approved));
  applyVerdicts(requestChecks(request).slice(0, 3), [true, true, true]);
  const statement = { type: "signerApproval", replacement: approved.digest };
  expect(requestChecks(request)).toMatchObject([{ type: "client", client: approval.key, statement }]);
});
