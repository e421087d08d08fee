import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { ProvenReply } from "@destiny/core/wire/clients/reply";
import type { VerifiedReply } from "../../proofs/verified-reply.ts";
import type { Submission } from "./submission.ts";

/** How a submission ended. */
export type Settlement =
  | { readonly ok: true; readonly reply: VerifiedReply; readonly at: Micros }
  | { readonly ok: false; readonly error: unknown };

/** A reply proof to verify. The driver passes the job back to {@link Session.verified} with the result. */
export interface ProofJob {
  readonly submission: Submission;
  readonly from: ReplicaId;
  readonly reply: ProvenReply;
  /** The result root that the reply's results and path lead to. */
  readonly root: Digest;
}

/** The operations that a session needs from its driver. No method may call the session synchronously. */
export interface SessionPort {
  /** Whether messages wait for the signing function of an external key. */
  isSigning?(): boolean;
  /** Opens a link and redials whenever the link breaks. Repeated calls have no effect. */
  dial(replica: ReplicaId): void;
  /**
   * Closes a link that is not needed; the session may dial the replica again later. Absent if links are
   * shared with other clients and stay open.
   */
  readonly hangUp?: ((replica: ReplicaId) => void) | undefined;
  /** Sends a message over a link that is up. The message may be lost. */
  send(replica: ReplicaId, message: Uint8Array): void;
  /** Whether this replica's plain reply suffices, because the client runs in the replica's process. */
  trusts?(replica: ReplicaId): boolean;
  /** Starts verification of the job's certificate, off the event loop. */
  verify(job: ProofJob): void;
  /** Adds the handovers with which others can verify the reply's proof. */
  addLineage?(reply: VerifiedReply): VerifiedReply;
  /** The time for which the clock of the client's line has stood so far. It does not count as waiting. */
  stoodMicros?(): Micros;
  /** Calls {@link Session.tick} at this time or soon after. Only the latest call counts. */
  wake(at: Micros): void;
  /** Reports that a replica sent a message that no correct replica would send. */
  report(replica: ReplicaId, misbehaviour: Misbehaviour): void;
}

/** Options of a session. Times are in microseconds. */
export interface SessionOptions {
  /** The end of the error for a key that the cluster does not admit. */
  readonly admissionAdvice?: string | undefined;
  /** The epoch to which the session's replica ids refer; 0 by default. */
  readonly epoch?: number;
  readonly faults: FaultModel;
  /**
   * Whether every replica replies without a certificate. If so, the session dials all replicas at the start.
   */
  readonly plainReplies: boolean;
  /** The replica that is asked first for this client's coordinator. */
  readonly firstReplica: ReplicaId;
  /** Whether the client leaves a working coordinator if another one is faster. */
  readonly leavesSlow: boolean;
  /** Whether the client moves where its coordinator advises; true by default. */
  readonly followsAdvice?: boolean;
  /**
   * Maximum number of requests in flight, counted from the oldest unanswered request. Must not exceed the
   * number of replies that replicas keep for a client.
   */
  readonly pipeline: number;
  /** Replaces `pipeline` while the latency is due to distance, and not to load. */
  readonly distantPipeline?: number;
  /** How long to wait for a reply before the first retry (`Tc` in the specification dqbft.md, 4.1). */
  readonly retryMicros: Micros;
  /** Longest wait between two reminders. */
  readonly retryMaxMicros: Micros;
}
