import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { OrdererSuperior, Routing } from "@destiny/core/ordering/orderer";
import { ClientPlaces } from "@destiny/core/wire/clients/client-places";
import { ASSIGNMENTS_MAX, PENDING_ASSIGNMENTS } from "@destiny/core/wire/peers/assignments";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";

/**
 * Routing in which only a client's coordinator proposes its commands, and a client that is not served asks
 * for another coordinator. Keeps the newest reassignment request of each client until it executes.
 */
export class ReassignmentRouting implements Routing {
  readonly partitioned = true;
  readonly away: readonly ReplicaId[] = [];
  /** The rest of the replica, which supplies the requests and executes them once they are ordered. */
  readonly #superior: Pick<OrdererSuperior, "wants">;
  readonly #reassignments = new Map<Digest, AssignRequest>();
  readonly #places: ClientPlaces;

  constructor(superior: Pick<OrdererSuperior, "wants" | "callerOf">) {
    this.#places = new ClientPlaces(PENDING_ASSIGNMENTS, superior);
    this.#superior = superior;
  }

  /** Whether any reassignment request of a client is stored here. */
  get any(): boolean {
    return this.#reassignments.size > 0;
  }

  coordinatorOf(_client: Digest, assigned: ReplicaId): ReplicaId {
    return assigned;
  }

  expect(): void {}
  served(): void {}

  reassign(request: AssignRequest): void {
    const known = this.#reassignments.get(request.client);
    if (known === undefined ? !this.#places.take(request.client) : known.nonce >= request.nonce) return;
    this.#reassignments.set(request.client, request);
  }

  isMoving(client: Digest): boolean {
    return this.#reassignments.has(client);
  }

  /**
   * The requests for the next proposal. They are kept until executed, because the proposal may not be
   * ordered.
   */
  take(): readonly AssignRequest[] {
    for (const [client, reassignment] of this.#reassignments)
      if (!this.#superior.wants(reassignment)) this.#forget(client);
    return [...this.#reassignments.values()].slice(0, ASSIGNMENTS_MAX);
  }

  /** Forgets a client's pending request when that request or a newer one has executed. */
  settle({ client, nonce }: AssignRequest): void {
    const known = this.#reassignments.get(client);
    if (known !== undefined && known.nonce <= nonce) this.#forget(client);
  }

  #forget(client: Digest): void {
    this.#reassignments.delete(client);
    this.#places.free(client);
  }
}
