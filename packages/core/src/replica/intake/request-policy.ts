import { COUNTER_MAX, type Digest, type ReplicaId } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import { RefusalCode } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { PartContext } from "../base/part-context.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { lastOrdered } from "../execution/executor.ts";

/** What the handling of requests needs of the orderer. */
export type RoutingOrderer = Pick<Orderer, "routing" | "executed">;

/** Decides from the executed state whether a request may still be ordered, and which replica proposes it. */
export class RequestPolicy {
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: { readonly orderer: RoutingOrderer };

  constructor(context: PartContext, state: ExecutionState, parts: { readonly orderer: RoutingOrderer }) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
  }

  readonly coordinatorOf = (client: Digest): ReplicaId => {
    const { clients } = this.#state;
    const { orderer } = this.#parts;
    return orderer.routing.coordinatorOf(client, clients.coordinator(client));
  };

  mayPropose(request: Request): boolean {
    return (
      (this.isOfHost(request) && this.#parts.orderer.routing.partitioned) || this.coordinates(request.client)
    );
  }

  /** Whether a replica has signed the request with its host key. */
  isOfHost(request: Request): boolean {
    return (
      request.mayBeControl && (this.#state.executor.isReadmission(request) || this.isHostRequest(request))
    );
  }

  /** Whether the request is ordered, and waits for its turn or for the agreed time. */
  isDeferred(request: Request): boolean {
    return !this.isNew(request) && request.timestamp > this.#state.clients.last(request.client);
  }

  isReading(request: Request): boolean {
    return this.#state.time.isReading(request);
  }

  isReady(request: Request): boolean {
    return this.#state.epoch.isReady(request);
  }

  /**
   * Whether the request is a clock reading or a `Ready`. Replicas submit these requests, and get no reply.
   */
  isHostRequest(request: Request): boolean {
    return request.mayBeControl && (this.isReading(request) || this.isReady(request));
  }

  /**
   * Whether the request is not ordered yet and still can be. Clock readings number their timestamps
   * separately.
   */
  isNew(request: Request): boolean {
    const { clients, time, epoch } = this.#state;
    if (request.mayBeControl) {
      if (epoch.isReady(request)) return epoch.awaits(request);
      if (time.isReading(request)) return request.timestamp > time.lastReading(request.client);
    }
    return request.timestamp > lastOrdered(request.client, clients, time);
  }

  /**
   * The timestamp up to which held requests under this key are dropped. A host repeats a request that is
   * dropped too early.
   */
  lastSettled(client: Digest): number {
    const { clients, time } = this.#state;
    // No coordinator proposes the requests of an ended key, so nobody may wait for them.
    if (this.#state.users.excludes(client)) return COUNTER_MAX;
    return Math.max(lastOrdered(client, clients, time), time.lastReading(client));
  }

  coordinates(client: Digest): boolean {
    return this.coordinatorOf(client) === this.#context.self;
  }

  /** Why the client may not submit requests, or this request; null if it may. */
  refusalOf(client: Digest, request?: Request): RefusalCode | null {
    const { executor } = this.#state;
    if (executor.maySubmit(client, request)) return null;
    if (!executor.admits(client)) return RefusalCode.NotAdmitted;
    // This replica may not yet have executed the renewal that the request expects.
    return RefusalCode.Busy;
  }
}
