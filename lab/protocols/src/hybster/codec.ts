import { TRUSTED_MESSAGES } from "@destiny/core/agreement/shared/trusted/codec";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { LIMITS } from "@destiny/core/wire/limits";
import { LISTED_CERTIFICATE, VOTE } from "@destiny/core/wire/peers/common-codecs";
import { type MessageTable, mergeTables } from "@destiny/core/wire/peers/message-table";
import type { Signed } from "@destiny/core/wire/peers/messages";
import { Certificate, MessageKind, type SlotContent } from "@destiny/core/wire/peers/messages";
import { Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";

/** Bytes that precede each signer's certificate: the signer's id and the certificate's length. */
const SIGNER_BYTES = 6;

/** The contents of Hybster's commit certificate (hybster.md 4). */
export interface CommitProof {
  /** The primary's certificate over its proposal. */
  readonly prepare: Uint8Array;
  /** The backups' certificates over the proposal's digest, in ascending order of signers. */
  readonly commits: readonly Signed[];
}

/** Encodes the certificates of a Prepare and its Commits as the commit certificate of a slot. */
export function commitCertificate(
  { view, seq, digest, extension }: SlotContent,
  proof: CommitProof,
): Certificate {
  const kind = MessageKind.HybsterCertificate;
  return new Certificate({ kind, view, seq, digest, extension, aggregate: encodeProof(proof) });
}

/** Encodes the `aggregate` of a commit certificate. */
export function encodeProof({ prepare, commits }: CommitProof): Uint8Array {
  // Allocate the exact size, because large clusters keep a commit certificate for every slot.
  const size = commits.reduce(
    (sum, { signature }) => sum + SIGNER_BYTES + signature.length,
    8 + prepare.length,
  );
  const out = new Writer(size).bytes(prepare).u32(commits.length);
  for (const { signer, signature } of commits) out.u16(signer).bytes(signature);
  return out.finish();
}

/** Decodes the proof in a {@link commitCertificate}; null if the proof is malformed. */
export function proofOf({ aggregate }: Certificate): CommitProof | null {
  return unlessMalformed(() => {
    const input = new Reader(aggregate);
    const prepare = input.bytes(LIMITS.shareBytesMax);
    const count = input.count(REPLICAS_MAX, SIGNER_BYTES);
    const commits: Signed[] = [];
    for (let i = 0; i < count; i += 1) commits.push(readSigned(input));
    input.end();
    return { prepare, commits };
  });
}

function readSigned(input: Reader): Signed {
  const signer: ReplicaId = input.u16();
  return { signer, signature: input.bytes(LIMITS.shareBytesMax) };
}

/** Messages of Hybster. Its proposals and view changes are shared with Linear Hybster. */
export const HYBSTER_MESSAGES: MessageTable = mergeTables(TRUSTED_MESSAGES, {
  [MessageKind.HybsterCommit]: {
    name: "HybsterCommit",
    ...VOTE,
    roles: ["vote"],
    fixedSize: true,
    votesNeeded: (faults) => faults.quorumBeside(1),
  },
  [MessageKind.HybsterCertificate]: {
    name: "HybsterCertificate",
    ...LISTED_CERTIFICATE,
    log: "proof",
    evidence: "certificate",
    roles: ["proof"],
  },
});
