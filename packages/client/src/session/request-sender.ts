import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/client-link";
import { encodeClientMessage, INQUIRED_MAX } from "@destiny/core/wire/client-protocol";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";
import type { RequestSigner } from "./request-signer.ts";
import { type RetrySchedule, RetryStep } from "./retry-schedule.ts";
import type { SessionPort } from "./session-port.ts";
import type { Submission } from "./submission.ts";
import type { Submissions } from "./submissions.ts";

interface SenderParts {
  readonly port: Pick<SessionPort, "send">;
  readonly signer: Pick<RequestSigner, "client">;
  readonly links: Links;
  readonly submissions: Submissions;
  readonly coordination: Coordination;
  readonly schedule: Pick<RetrySchedule, "step">;
}

/**
 * Sends a session's requests over the links that are up. The session decides when, and to which replicas.
 * This class decides whether a replica gets a request whole or only its digest. Replicas before version
 * 0.5.0, and those behind a relay, always get whole requests.
 */
export class RequestSender {
  readonly #parts: SenderParts;
  /** The replicas that take inquiries, and for each whether it lets clients choose their coordinator. */
  readonly #inquirable = new Map<ReplicaId, boolean>();

  constructor(parts: SenderParts) {
    this.#parts = parts;
  }

  /**
   * Sends the requests that a replica has asked for in answer to an inquiry, once for each inquiry. A witness
   * of progress need not look for censorship.
   */
  onNotice(
    replica: ReplicaId,
    { queue, assigns, lacks = [], passed = [] }: Notice,
    isWitness: boolean,
  ): void {
    if (queue === undefined) return;
    this.#inquirable.set(replica, assigns);
    for (const each of this.#parts.submissions.signed()) {
      const isNeeded = lacks.includes(each.digest)
        ? this.#needs(replica, each) || (!isWitness && this.#showsCensorship(replica, each))
        : passed.includes(each.digest);
      if (isNeeded && each.inquiredAt?.delete(replica) === true) this.#sendWhole(replica, each);
    }
  }

  /** False if the replica has said that clients cannot choose their coordinator. */
  mayAssignTo(replica: ReplicaId): boolean {
    return this.#inquirable.get(replica) !== false;
  }

  takesInquiries(replica: ReplicaId): boolean {
    return this.#inquirable.has(replica);
  }

  /** Asks for a permit to send this many bytes. With 0, withdraws that. */
  askPermit(replica: ReplicaId, uploadBytes: number): void {
    const { port, signer, links } = this.#parts;
    const inquiry = { client: signer.client, isOverdue: false, requests: [], uploadBytes };
    if (links.isUp(replica) && this.takesInquiries(replica))
      port.send(replica, encodeClientMessage({ type: "inquire", inquiry }));
  }

  /** Called when a link has closed. The replica may return with another version. */
  onLinkDown(replica: ReplicaId): void {
    this.#inquirable.delete(replica);
  }

  /** Sends a request that has just been signed. */
  sendNew(submission: Submission): void {
    const { schedule, links, coordination } = this.#parts;
    const { coordinator } = coordination;
    if (schedule.step >= RetryStep.Broadcast) {
      for (const replica of links.up())
        if (this.#getsAllWhole(replica) || this.#needs(replica, submission))
          this.#sendWhole(replica, submission);
        else this.#inquire(replica, [submission]);
    } else if (coordinator !== null && links.isUp(coordinator)) this.#sendWhole(coordinator, submission);
  }

  /** Sends a request to the linked replicas that have not had it. */
  sendToRest(submission: Submission): void {
    for (const replica of this.#parts.links.up())
      if (!submission.sentTo.includes(replica)) this.#sendWhole(replica, submission);
  }

  /** Asks the coordinator which of the requests in flight it lacks, and whether it makes progress. */
  remindCoordinator(): void {
    const { coordination, links, submissions } = this.#parts;
    const { coordinator } = coordination;
    if (coordinator === null || !links.isUp(coordinator)) return;
    this.#sendAssignment(coordinator);
    if (this.#inquirable.has(coordinator)) this.#inquire(coordinator, [...submissions.signed()]);
    else this.sendRequestsTo(coordinator);
  }

  /** Sends the pending assignment request and all requests in flight to a replica. */
  sendAllTo(replica: ReplicaId): void {
    if (!this.#parts.links.isUp(replica)) return;
    this.#sendAssignment(replica);
    this.sendRequestsTo(replica);
  }

  /**
   * Sends all requests in flight over a link that is up, whole or by digest. A coordinator proposes requests
   * as they arrive, so the oldest goes first, and no whole request follows one that the replica may lack.
   */
  sendRequestsTo(replica: ReplicaId): void {
    const getsAllWhole = this.#getsAllWhole(replica);
    const inquired: Submission[] = [];
    for (const each of this.#parts.submissions.signed()) {
      const isNext = inquired.length === 0 && !each.sentTo.includes(replica);
      if (getsAllWhole || (isNext && this.#needs(replica, each))) this.#sendWhole(replica, each);
      else inquired.push(each);
    }
    this.#inquire(replica, inquired);
  }

  /** Dials all replicas, and calls {@link sendAllTo} for those that are linked already. */
  broadcast(): void {
    this.#parts.links.dialAll();
    for (const replica of this.#parts.links.up()) this.sendAllTo(replica);
  }

  /** Sends the pending assignment request to all linked replicas. */
  announce(): void {
    for (const replica of this.#parts.links.up()) this.#sendAssignment(replica);
  }

  #getsAllWhole(replica: ReplicaId): boolean {
    return !this.#inquirable.has(replica) || !this.#parts.submissions.hasLongInFlight;
  }

  /** Whether a replica needs a whole request to propose it or to refuse it. */
  #needs(replica: ReplicaId, submission: Submission): boolean {
    return replica === this.#parts.coordination.coordinator || submission.isDisputed;
  }

  /**
   * Whether a replica gets a request to check that it is ordered. The oldest one suffices, and a client that
   * can choose moves instead.
   */
  #showsCensorship(replica: ReplicaId, submission: Submission): boolean {
    return !this.mayAssignTo(replica) && this.#parts.submissions.isOldest(submission);
  }

  #sendWhole(replica: ReplicaId, { message, sentTo }: Submission): void {
    if (message === null) return;
    if (!sentTo.includes(replica)) sentTo.push(replica);
    this.#parts.port.send(replica, message);
  }

  #inquire(replica: ReplicaId, submissions: readonly Submission[]): void {
    const { port, signer, schedule } = this.#parts;
    const isOverdue = schedule.step >= RetryStep.Broadcast;
    for (const each of submissions) each.inquiredAt = (each.inquiredAt ?? new Set<ReplicaId>()).add(replica);
    for (let first = 0; first < submissions.length; first += INQUIRED_MAX) {
      const inquiry = {
        client: signer.client,
        isOverdue,
        requests: submissions.slice(first, first + INQUIRED_MAX),
      };
      port.send(replica, encodeClientMessage({ type: "inquire", inquiry }));
    }
  }

  #sendAssignment(replica: ReplicaId): void {
    const assign = this.#parts.coordination.reassignment;
    if (assign !== null) this.#parts.port.send(replica, encodeClientMessage({ type: "assign", assign }));
  }
}
