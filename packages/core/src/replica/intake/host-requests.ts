import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import { COUNTER_MAX } from "../../kernel/ids.ts";
import type { Routing } from "../../ordering/orderer.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { RequestPolicy, RoutingOrderer } from "./request-policy.ts";
import type { RequestQueue } from "./request-queue.ts";

/**
 * Times the primary until a `Ready` or a request for readmission has had its effect. The ordinary wait ends
 * with any request of the same key whose timestamp is high enough. For a host key that does not suffice:
 * clock readings and the `Ready` requests of earlier epochs have such timestamps, and a primary could propose
 * them again and again. Each wait here has a name under which nobody can sign.
 */
class HostRequestWaits {
  readonly #orderer: { readonly routing: Routing };
  readonly #isWanted: (request: Request) => boolean;
  /** By the name of the wait. There is at most one request of each kind for each host. */
  readonly #requests = new Map<Digest, Request>();

  constructor(orderer: { readonly routing: Routing }, isWanted: (request: Request) => boolean) {
    this.#orderer = orderer;
    this.#isWanted = isWanted;
  }

  expect(request: Request, kind: "ready" | "readmission", coordinator: ReplicaId): void {
    // The name begins with the key, because MirBFT derives the coordinator from the key's bytes.
    const name = `${request.client} ${kind}`;
    this.#requests.set(name, request);
    this.#orderer.routing.expect(request.withClient(name), coordinator);
  }

  /**
   * The request that the wait with this name is for; undefined if there is none, or if the request is no
   * longer wanted.
   */
  requestOf(name: Digest): Request | undefined {
    const request = this.#requests.get(name);
    return request !== undefined && this.#isWanted(request) ? request : undefined;
  }

  /** Ends the waits for requests that have executed, or that can no longer have an effect. */
  settle(): void {
    if (this.#requests.size === 0) return;
    for (const [name, request] of this.#requests) {
      if (this.#isWanted(request)) continue;
      this.#requests.delete(name);
      this.#orderer.routing.served(name, COUNTER_MAX);
    }
  }
}

/** Queues the requests that replicas sign with their host keys: clock readings, `Ready` and readmissions. */
export class HostRequests {
  readonly waits: HostRequestWaits;
  /** The number of clock readings that were queued since the last batch. */
  readings = 0;
  readonly #state: ExecutionState;
  readonly #orderer: RoutingOrderer;
  readonly #queue: RequestQueue;
  readonly #policy: RequestPolicy;

  constructor(state: ExecutionState, orderer: RoutingOrderer, queue: RequestQueue, policy: RequestPolicy) {
    this.#state = state;
    this.#orderer = orderer;
    this.#queue = queue;
    this.#policy = policy;
    this.waits = new HostRequestWaits(orderer, (request) => this.#isWanted(request));
  }

  /** Whether the queue has all clock readings that this replica can add to the current round. */
  get hasAllReadings(): boolean {
    const { time } = this.#state;
    return this.#orderer.routing.partitioned || this.readings + time.readings.size >= time.readingsNeeded;
  }

  /** Whether a `Ready` or a request for readmission would have an effect if it were ordered now. */
  #isWanted(request: Request): boolean {
    const { executor, epoch } = this.#state;
    if (!this.#policy.isNew(request) || epoch.hasEnded) return false;
    const slot = epoch.slotsBefore + this.#orderer.executed + 1;
    return this.#policy.isReady(request) || executor.wouldAdmit(request, slot);
  }

  /**
   * Queues a `Ready` or a request for readmission, if it is wanted. Where every replica proposes, every
   * replica serves the request.
   */
  queueIfWanted(request: Request, kind: "ready" | "readmission"): void {
    if (!this.#isWanted(request)) return;
    this.#queueHostRequest(request);
    if (!this.#policy.mayPropose(request))
      this.waits.expect(request, kind, this.#policy.coordinatorOf(request.client));
  }

  /**
   * Queues a reading of a replica's clock. Even a reading for an old round of the agreed time is ordered,
   * because replicas that wait for the reading would otherwise suspect a correct primary.
   */
  onReading(request: Request): void {
    if (this.#policy.isNew(request) && this.#queueHostRequest(request)) this.readings += 1;
  }

  /** Queues an authentic request if it is the awaited `Ready` of a member of the next epoch. */
  onReady(request: Request): void {
    if (!this.#policy.isReady(request) || !this.#policy.isNew(request)) return;
    this.#queue.settle(request.client, request.timestamp - 1); // Drops the member's `Ready` for earlier changes.
    this.queueIfWanted(request, "ready");
  }

  /**
   * Queues a request that a replica has signed with its host key, or waits for the request's coordinator to
   * propose it. Returns whether the request was added to the queue.
   */
  #queueHostRequest(request: Request): boolean {
    const { client, timestamp } = request;
    // Readings, readmissions and `Ready` requests share the host key but number their timestamps separately.
    // A `Ready` that is no longer awaited never executes, so it is dropped if it occupies this request's
    // timestamp.
    const isInTheWay = (held: Request): boolean =>
      held.timestamp === timestamp && this.#policy.isReady(held) && !this.#policy.isNew(held);
    if (this.#queue.of(client).some(isInTheWay)) this.#queue.settle(client, timestamp);
    const ours = this.#policy.mayPropose(request);
    const outcome = this.#queue.add(request, ours);
    if (outcome !== "busy" && !ours)
      this.#orderer.routing.expect(request, this.#policy.coordinatorOf(request.client));
    return ours && outcome === "taken";
  }
}
