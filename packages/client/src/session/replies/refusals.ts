import type { ReplicaId } from "@destiny/core/kernel/ids";
import { hasSession } from "@destiny/core/wire/clients/client-id";
import { type Refusal, RefusalCode } from "@destiny/core/wire/clients/reply";
import type { PastTimestamps } from "../requests/past-timestamps.ts";
import type { Submission } from "../requests/submission.ts";
import type { RequestSender, SessionParts } from "../sending/request-sender.ts";
import { errorOfRefusal } from "./refusal-error.ts";

interface RefusalParts extends SessionParts {
  readonly sender: RequestSender;
  readonly pastTimestamps: PastTimestamps;
}

/** Decides whether a refused request is retried, signed again with a new timestamp, or rejected. */
export class Refusals {
  readonly #parts: RefusalParts;

  constructor(parts: RefusalParts) {
    this.#parts = parts;
  }

  /** Handles any refusal except `NotCoordinator` and `NoHome`, which the session takes as hints. */
  onRefusal(from: ReplicaId, { code }: Refusal, submission: Submission): void {
    const { options, sender, submissions, coordination } = this.#parts;
    const agreeing = submission.refuse(from, code);
    if (code === RefusalCode.Busy) return from === coordination.coordinator ? sender.onBusy() : undefined;
    // Fewer than f + 1 refusals may all come from faulty replicas, so the other replicas are asked too.
    if (agreeing.length < options.faults.oneCorrect) return sender.dispute(submission);
    // Anybody can send a forged request with this client's key and timestamp, so a refusal for a bad
    // signature says nothing about the genuine request.
    if (code === RefusalCode.BadSignature) return sender.dispute(submission);
    if (this.#neverExecutes(submission, code)) return submissions.skip(submission);
    if (code === RefusalCode.TimestampUsed && this.#mayStillBeAnswered(submission)) return;
    submissions.settle(submission, {
      ok: false,
      error: errorOfRefusal(code, agreeing, options.admissionAdvice),
    });
  }

  /**
   * Whether a reply may still be accepted. A large reply can be in transit from the coordinator, or being
   * verified, after other replicas have discarded their copies.
   */
  #mayStillBeAnswered({ proofsUnderWay, refusals }: Submission): boolean {
    const { coordinator } = this.#parts.coordination;
    if (proofsUnderWay > 0) return true;
    return coordinator !== null && this.#parts.links.isUp(coordinator) && !refusals.has(coordinator);
  }

  /**
   * Whether a correct replica's refusal proves that a request has not executed and never will, so that
   * signing the same operations with a new timestamp executes them at most once. `TimestampUsed` proves this
   * only for the last request that we signed: if that request had executed, it would be the client's latest,
   * for which replicas send the reply or `Expired`. With a cloned session, the
   * refusal may concern another request.
   */
  #neverExecutes(submission: Submission, code: RefusalCode): boolean {
    if (code === RefusalCode.Superseded) return true;
    const { signer, submissions } = this.#parts;
    const isSoleSender = !hasSession(signer.client);
    return code === RefusalCode.TimestampUsed && isSoleSender && submissions.isYoungest(submission);
  }

  /** Guesses the latest used timestamp by skipping ahead, unless the replicas have reported it. */
  leapOver(skipped: number): void {
    const { pastTimestamps, signer } = this.#parts;
    if (pastTimestamps.confirmed < skipped) signer.timestamps.leap();
  }
}
