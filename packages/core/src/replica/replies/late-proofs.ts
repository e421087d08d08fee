import { ShareCollection } from "../../effects/share-collection.ts";
import { BoundedMap } from "../../kernel/containers/bounded-map.ts";
import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { isWithinQuota } from "../../kernel/quotas.ts";
import type { ExecutionClaim } from "../../wire/claim.ts";
import { Holdings } from "../../wire/clients/accounts.ts";
import { identityOf } from "../../wire/clients/client-id.ts";
import { requestLeaf } from "../../wire/clients/reply.ts";
import { rootFromPath } from "../../wire/merkle.ts";
import { ExecProof, ExecSig } from "../../wire/peers/messages.ts";
import type { PartContext } from "../base/part-context.ts";
import type { Answered } from "../execution/executor.ts";
import type { KeptReply } from "../state/retention/kept-replies.ts";

/** The repeated requests of one account that a replica serves per status period. */
export const LATE_PROOFS_MAX = 256;
/**
 * Limits the repeated requests of all clients in a status period, and the entries that a replica remembers.
 */
const ALL_LATE_PROOFS_MAX = 2 * LATE_PROOFS_MAX;
/** The requests of which a replica remembers that they were repeated. */
const REPEATED_MAX = 16_384;

/** Sends a proof, with their replies, to the clients of requests. */
export interface ProofResponder {
  onProven(proof: ExecProof, waiting: readonly Answered[]): void;
  /** The same for a proof that this replica has combined as the entry's collector. */
  onCollected(proof: ExecProof, answered: readonly Answered[]): void;
}

/** An entry whose proof this replica combines again. */
interface LateProof {
  readonly claim: ExecutionClaim;
  readonly shares: ShareCollection;
  /** The requests that wait for the proof, by client and timestamp. */
  readonly waiting: Map<string, Answered>;
  own: ExecSig | null;
  proof: ExecProof | null;
}

/**
 * Makes the proof of an entry again for a client that repeats its request. Receipts, browsers and
 * `withProof()` need one, and the first may have been discarded, or forged by its collector. The client asks all
 * replicas. Each replica computes the root from its kept reply and broadcasts its share, so the correct
 * replica that was asked first gets enough shares.
 */
export class LateProofs {
  readonly #context: PartContext;
  readonly #responder: ProofResponder;
  readonly #proofs = new BoundedMap<string, LateProof>(ALL_LATE_PROOFS_MAX);
  readonly #repeated = new BoundedMap<string, true>(REPEATED_MAX);
  #asked = new Holdings();
  #hasStartedAnyProof = false;

  constructor(context: PartContext, responder: ProofResponder) {
    this.#context = context;
    this.#responder = responder;
  }

  /** Resets the budget at the start of a status period. */
  renew(): void {
    this.#asked = new Holdings();
  }

  /**
   * Takes a repeated request. Unless it is known to need a proof, only its second repeat counts: after a
   * failover most clients are content with the first answer.
   */
  ask(client: Digest, kept: KeptReply, needsProof: boolean): void {
    if (!needsProof && !this.#noteRepeat(client, kept)) return;
    const caller = this.#context.callerOf?.(identityOf(client)) ?? identityOf(client);
    if (!isWithinQuota(this.#asked.counted(caller, 1), this.#asked.total + 1, ALL_LATE_PROOFS_MAX)) return;

    this.#asked.add(caller, 1);
    const { timestamp } = kept;
    const late = this.#proofs.get(keyOf(kept)) ?? this.#beginProof(client, kept);
    const request = { client, timestamp, reply: null };
    // The share is sent again, because a peer drops shares for an entry until the client has asked that peer
    // too.
    if (late.own !== null) this.#context.port.broadcast(late.own);
    if (late.proof === null) late.waiting.set(`${client}${timestamp}`, request);
    else this.#responder.onProven(late.proof, [request]);
  }

  onExecSig(from: ReplicaId, message: ExecSig): void {
    const late = this.#hasStartedAnyProof ? this.#proofs.get(keyOf(message)) : undefined;
    if (late?.shares.add(from, message.root, message.share) === true) this.#combine(late);
  }

  /** Returns whether the request was repeated before. */
  #noteRepeat(client: Digest, { timestamp }: KeptReply): boolean {
    const name = `${client}${timestamp}`;
    const wasRepeated = this.#repeated.get(name) === true;
    this.#repeated.set(name, true);
    return wasRepeated;
  }

  #beginProof(client: Digest, kept: KeptReply): LateProof {
    const { self, hash, jobs, port } = this.#context;
    const { seq, entry, timestamp, results, path } = kept;
    const leaf = requestLeaf({ client, timestamp, digest: kept.request }, results, hash, kept.isJoined);
    const root = present(rootFromPath(leaf, kept, path, hash), "a kept reply has a path to its root");
    const claim = { type: "execution", seq, entry, root } as const;
    const late: LateProof = {
      claim,
      shares: new ShareCollection(),
      waiting: new Map(),
      own: null,
      proof: null,
    };
    this.#proofs.set(keyOf(kept), late);
    this.#hasStartedAnyProof = true;
    jobs.certify(claim, (result) => {
      if (result.type !== "certified") return;
      late.own = new ExecSig({ seq, entry, root, share: result.share });
      port.broadcast(late.own);
      this.onExecSig(self, late.own);
    });
    return late;
  }

  #combine(late: LateProof): void {
    const { faults, jobs } = this.#context;
    const { claim, shares, waiting } = late;
    const supporting = late.proof === null ? shares.acquire(claim.root, faults.oneCorrect) : null;
    if (supporting === null) return;

    jobs.combineFrom(shares, claim, supporting, (aggregate) => {
      if (aggregate === null) return this.#combine(late);
      late.proof = new ExecProof({ ...claim, aggregate });
      this.#responder.onProven(late.proof, [...waiting.values()]);
      waiting.clear();
    });
  }
}

function keyOf({ seq, entry }: { readonly seq: number; readonly entry: number }): string {
  return `${seq} ${entry}`;
}
