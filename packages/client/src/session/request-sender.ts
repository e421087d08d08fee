import type { ReplicaId } from "@destiny/core/kernel/ids";
import { encodeClientMessage } from "@destiny/core/wire/client-protocol";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";
import type { SessionPort } from "./session-port.ts";
import type { Submission } from "./submission.ts";
import type { Submissions } from "./submissions.ts";

/** The client's signed request for another coordinator. */
type ReassignmentRequest = NonNullable<Coordination["reassignment"]>;

/** Sends a session's requests over the links that are up. The session decides when, and to which replicas. */
export class RequestSender {
  readonly #port: Pick<SessionPort, "send">;
  readonly #links: Links;
  readonly #submissions: Submissions;
  readonly #coordination: Coordination;

  constructor(
    port: Pick<SessionPort, "send">,
    links: Links,
    submissions: Submissions,
    coordination: Coordination,
  ) {
    this.#port = port;
    this.#links = links;
    this.#submissions = submissions;
    this.#coordination = coordination;
  }

  /**
   * Sends one signed request to these replicas. A null in the list is a coordinator that is not known yet,
   * and is skipped.
   */
  sendOne({ message }: Submission, replicas: readonly (ReplicaId | null)[]): void {
    for (const replica of replicas) {
      if (replica !== null && message !== null && this.#links.isUp(replica))
        this.#port.send(replica, message);
    }
  }

  /** Sends the pending assignment request and all requests in flight to a replica. */
  sendAllTo(replica: ReplicaId): void {
    if (!this.#links.isUp(replica)) return;
    const { reassignment } = this.#coordination;
    if (reassignment !== null) this.#sendAssignment(replica, reassignment);
    this.sendRequestsTo(replica);
  }

  /** Sends all requests in flight over a link that is up: oldest first, because a coordinator proposes them as they arrive. */
  sendRequestsTo(replica: ReplicaId): void {
    for (const { message } of this.#submissions.signed()) {
      if (message !== null) this.#port.send(replica, message);
    }
  }

  /** Dials all replicas, and calls {@link sendAllTo} for those that are linked already. */
  broadcast(): void {
    this.#links.dialAll();
    for (const replica of this.#links.up()) this.sendAllTo(replica);
  }

  /** Sends an assignment request to all linked replicas. */
  announce(assign: ReassignmentRequest): void {
    for (const replica of this.#links.up()) this.#sendAssignment(replica, assign);
  }

  #sendAssignment(replica: ReplicaId, assign: ReassignmentRequest): void {
    this.#port.send(replica, encodeClientMessage({ type: "assign", assign }));
  }
}
