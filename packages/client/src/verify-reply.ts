import { rootOfReply } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ClusterDescription } from "./cluster-description.ts";
import { findVoucher, followLineage } from "./epochs/lineage.ts";
import { lastSlotOf, type Voucher } from "./epochs/vouching.ts";
import { type ProofVerifier, verifierFor, withProofs } from "./proof-verifier.ts";
import { claimOf } from "./proofs/reply-json.ts";
import type { VerifiedReply } from "./proofs/verified-reply.ts";
import { vouchesHold } from "./proofs/vouched-reply.ts";

/**
 * Verifies a reply's proof offline: that the cluster executed the client's request with that timestamp, at
 * that position in the global order and with those outcomes. The proof does not show the request's
 * operations. Returns false for a reply without a proof. Passing `verifier` avoids opening a new one; that
 * verifier also accepts results that it has already verified with another certificate.
 */
export async function verifyReply(
  reply: VerifiedReply,
  cluster: ClusterDescription,
  verifier?: ProofVerifier,
): Promise<boolean> {
  return (await voucherOfReply(reply, cluster, verifier)) !== null;
}

/**
 * Returns the epoch under whose keys the reply's proof is valid, or null if there is none. The candidates are
 * the epochs in the description, and those to which the reply's handovers lead.
 */
export async function voucherOfReply(
  reply: VerifiedReply,
  cluster: ClusterDescription,
  verifier?: ProofVerifier,
): Promise<(Voucher & { readonly lastSlot: number }) | null> {
  const lineage = await followLineage(cluster, reply.epochs);
  const voucher = await findVoucher(
    lineage,
    () => reply.seq,
    async (keys) =>
      reply.vouches
        ? vouchesHold(reply, reply.vouches, keys)
        : withProofs(keys, verifierFor(keys, cluster, verifier), (proofs) => verifyWith(reply, proofs)),
  );
  return voucher && { ...voucher, lastSlot: lastSlotOf(lineage, voucher.epoch) };
}

async function verifyWith(reply: VerifiedReply, verifier: ProofVerifier): Promise<boolean> {
  const { proof } = reply;
  if (proof === null) return false;
  const root = rootOfReply(claimOf(reply, proof), digestOf);
  if (root === null || root !== proof.root) return false;
  return (await verifier.prove(reply, root, proof.aggregate)) !== null;
}
