import { type Encoding, type Proof, toProof } from "@destiny/client/evidence/proof";
import type { VerifiedReply } from "@destiny/client/proofs/verified-reply";
import { DestinyError } from "./errors.ts";

export type { AnyProof, Encoding, Proof } from "@destiny/client/evidence/proof";

/** The proof of one result of a reply. Throws a {@link DestinyError} if the reply has none. */
export function proofOf(reply: VerifiedReply, position: number, encoding: Encoding): Proof {
  if (reply.proof !== null || reply.vouches !== undefined) return toProof(reply, position, encoding);
  throw new DestinyError(
    "NO_PROOF",
    "the reply came without a certificate: enough replicas gave the same answer, which proves nothing to others",
  );
}
