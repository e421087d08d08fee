import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { isStamped, type PlainReply, type ProvenReply, rootOfReply } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { SessionOptions, SessionPort } from "../requests/session-port.ts";
import type { Submission } from "../requests/submission.ts";

interface Received<R> {
  readonly from: ReplicaId;
  readonly reply: R;
  readonly submission: Submission;
}

/**
 * Figure 6 of the DQBFT paper, the client verifies the ExecProof: passes a reply's certificate to the port,
 * unless the submission admits no further one from that replica.
 */
export function startVerification(
  { from, reply, submission }: Received<ProvenReply>,
  port: SessionPort,
): void {
  if (!submission.admitProof(from, reply.aggregate)) return;
  const root = rootOfReply(reply, digestOf);
  if (root === null) return port.report(from, Misbehaviour.BadCertificate);
  submission.proofsUnderWay += 1;
  port.verify({ submission, from, reply, root });
}

/** Counts a reply without a certificate, and returns whether the client can now accept that reply. */
export function countPlainReply(
  { from, reply, submission }: Received<PlainReply>,
  port: SessionPort,
  { plainReplies, faults }: SessionOptions,
): boolean {
  // A receipt needs a certificate. The replicas make one when the request is repeated.
  if (!plainReplies && reply.results.some(isStamped)) return false;
  if (port.trusts?.(from) === true) return true;
  // Each replica has its own times.
  return submission.reply(from, digestOf(encodeReplicaMessage(reply, false))) >= faults.oneCorrect;
}
