import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import { fromHex } from "@destiny/core/wire/hex";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { digestOfReplacement, type ReadmissionApprovals } from "@destiny/core/wire/members/readmission";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import type { SignerCard } from "@destiny/signer/card";
import { TIERS } from "@destiny/signer/connection/protocol";
import type { TrustTier } from "@destiny/signer/connection/subsystem";
import { z } from "zod";
import { readJsonFile } from "../files/json-file.ts";
import { digestOfHex } from "../genesis/epoch.ts";
import { hexOf, whole } from "../genesis/shape.ts";

/** The name of the approvals in a replica's folder, beside the card of the signer that they approve. */
export const APPROVALS_FILE = "signer-approvals.json";
/** The `evidence` of a signer without a hardware report. */
export const NO_EVIDENCE: string = "0".repeat(64);

/** Approvals for replacing one replica's external signer. Keys, digests and signatures are in hex. */
export interface ApprovalFile {
  readonly format: 1;
  readonly cluster: string;
  /** The host key of the replica. */
  readonly hostKey: string;
  /** The boot epoch of the signer that is replaced. */
  readonly replaces: number;
  /** The boot epoch of the new signer. The signatures also cover its keys, which are in its card. */
  readonly bootEpoch: number;
  /** SHA-256 of the hardware's report, or {@link NO_EVIDENCE}. */
  readonly evidence: string;
  readonly approvals: readonly { readonly key: string; readonly signature: string }[];
}

const shape: z.ZodType<ApprovalFile> = z.strictObject({
  format: z.literal(1, "must be 1: this is no approval of a signer, or a later program made it"),
  cluster: hexOf(32),
  hostKey: hexOf(PUBLIC_KEY_BYTES),
  replaces: whole(0, COUNTER_MAX),
  bootEpoch: whole(0, COUNTER_MAX),
  evidence: hexOf(32),
  approvals: z
    .array(z.strictObject({ key: hexOf(PUBLIC_KEY_BYTES), signature: hexOf(SIGNATURE_BYTES) }))
    .max(ADMINISTRATORS_MAX),
});

/** Reads a file of approvals without verifying them. Throws `ConfigurationError`. */
export function readApprovalFile(path: string): ApprovalFile {
  return readJsonFile(path, shape, "copy the file that destiny signer approve wrote, unchanged");
}

/** The part of a signer's card that approvals cover. */
export type ApprovedSigner = Pick<SignerCard, "bootEpoch" | "identityKey" | "shareKey"> & {
  readonly tier: TrustTier;
};

/**
 * The approvals in the form that the core's readmission command has. That command replaces a replica's signer.
 */
export function readmissionApprovalsOf(file: ApprovalFile, card: ApprovedSigner): ReadmissionApprovals {
  const identityKey = fromHex(card.identityKey);
  const shareKey = fromHex(card.shareKey);
  const subsystem = { bootEpoch: card.bootEpoch, tier: TIERS.indexOf(card.tier), identityKey, shareKey };
  const evidence = digestOfHex(file.evidence);
  const replacement = { hostKey: digestOfHex(file.hostKey), predecessor: file.replaces, subsystem, evidence };
  const approvals = file.approvals.map(({ key, signature }) => {
    return { key: digestOfHex(key), signature: fromHex(signature), valid: null };
  });
  return { evidence, digest: digestOfReplacement(replacement, digestOf), approvals };
}

/** The bytes that an administrator signs to approve the signer of `card`. */
export function approvedStatementOf(file: ApprovalFile, card: ApprovedSigner): Uint8Array {
  const statement = {
    type: "signerApproval",
    replacement: readmissionApprovalsOf(file, card).digest,
  } as const;
  return clientStatementOf(statement, { cluster: digestOfHex(file.cluster), configuration: 0 });
}
