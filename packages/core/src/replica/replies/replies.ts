import type { Digest } from "../../kernel/ids.ts";
import { hasSession } from "../../wire/clients/client-id.ts";
import { isStamped, RefusalCode, type Reply } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { ExecProof } from "../../wire/peers/messages.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { ClientTable } from "../state/clients/client-table.ts";
import type { KeptReply } from "../state/retention/kept-replies.ts";
import type { ExecutionProofs } from "./execution-proofs.ts";

type RequestName = Pick<Request, "client" | "timestamp" | "digest">;

/** The parts of a replica from which a repeated request is answered. */
interface ReplyParts {
  readonly proofs: ExecutionProofs;
  readonly responder: { send(reply: Reply): void };
}

/**
 * Answers a repeated request from the client table: with a proven reply if the proof is known, and with a
 * plain one. Returns the code with which the request must be refused instead, or null.
 */
export function answerAgain(
  request: RequestName,
  { clients, time, epoch }: Pick<ExecutionState, "clients" | "time" | "epoch">,
  { proofs, responder }: ReplyParts,
): RefusalCode | null {
  const deferred = time.deferred
    .of(request.client)
    .find((each) => each.request.timestamp === request.timestamp);
  // A repeated request that still waits for the agreed time gets no reply now. The reply follows when it
  // executes.
  if (deferred !== undefined)
    return deferred.request.digest === request.digest ? null : RefusalCode.TimestampUsed;
  const kept = clients.reply(request.client, request.timestamp);
  if (kept === undefined) return refusalCodeOf(request, clients);
  if (kept.request !== request.digest) return RefusalCode.TimestampUsed;
  // The results of reads are not kept.
  if (kept.results.length === 0) return RefusalCode.TimestampUsed;

  // Receipts need a verified proof. So do replies from earlier epochs, whose proofs are gone: browsers accept
  // no plain replies.
  const needsProof = kept.results.some(isStamped) || kept.seq <= epoch.slotsBefore;
  const verified = proofs.verifiedProof(kept.seq, kept.entry);
  const proof = needsProof ? verified : proofs.proof(kept.seq, kept.entry);
  if (proof !== null) responder.send(proven(request.client, kept, proof));
  if (verified === null) proofs.late?.ask(request.client, kept, needsProof);
  // A proof received from a peer is unverified, so a plain reply is sent too: f + 1 of those also suffice.
  responder.send(plain(request.client, kept));
  return null;
}

/**
 * The refusal code for an old request without a kept reply. `Superseded` is used only if the request
 * certainly never executed, because the client then submits the commands again as a new request.
 */
function refusalCodeOf({ client, timestamp }: RequestName, clients: ClientTable): RefusalCode {
  if (clients.hasExpired(client, timestamp)) return RefusalCode.Expired;
  return clients.hasForgotten(client, timestamp) ? RefusalCode.TimestampUsed : RefusalCode.Superseded;
}

/** A kept reply without a proof. */
export function plain(client: Digest, { timestamp, request: digest, seq, entry, results }: KeptReply): Reply {
  return { type: "plain", client, timestamp, seq, entry, results, ...(hasSession(client) && { digest }) };
}

/** A kept reply with the proof of its entry. */
export function proven(client: Digest, kept: KeptReply, proof: ExecProof): Reply {
  const { timestamp, seq, entry, index, count, path, isJoined, results } = kept;
  return {
    type: "proven",
    client,
    timestamp,
    seq,
    entry,
    index,
    count,
    path,
    results,
    aggregate: proof.aggregate,
    ...(hasSession(client) && { digest: kept.request }),
    ...(isJoined && { isJoined }),
  };
}
