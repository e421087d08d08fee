import type { Digest } from "../../kernel/ids.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { lastOrdered } from "../execution/executor.ts";
import type { RequestPolicy } from "./request-policy.ts";
import type { RequestQueue } from "./request-queue.ts";

/**
 * A replica holds a request only if the request's predecessor is ordered or held too. Otherwise a client
 * could make its coordinator propose a request for ever, and make other replicas suspect that coordinator
 * (docs/design.md#the-order-of-calls).
 */
export class Predecessors {
  readonly #state: ExecutionState;
  readonly #policy: RequestPolicy;
  readonly #queue: RequestQueue;

  constructor(state: ExecutionState, policy: RequestPolicy, queue: RequestQueue) {
    this.#state = state;
    this.#policy = policy;
    this.#queue = queue;
  }

  /** Whether the request names a predecessor that is neither ordered nor held. */
  isMissing({ client, predecessor }: Request): boolean {
    if (predecessor === 0) return false;
    const held = this.#queue.get(client, predecessor);
    // A replica's own requests may never use up their timestamps, so they are no predecessors.
    if (held !== undefined && !this.#policy.isOfHost(held)) return false;
    return predecessor > lastOrdered(client, this.#state.clients, this.#state.time);
  }

  /** Forgets the held requests of a client whose predecessors were dropped from the queue. */
  prune(client: Digest): void {
    this.#queue.prune(client, (request) => !this.isMissing(request));
  }
}
