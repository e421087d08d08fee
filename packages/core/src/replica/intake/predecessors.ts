import type { Digest } from "../../kernel/ids.ts";
import type { Request } from "../../wire/request.ts";
import { type Executor, lastOrdered } from "../execution/executor.ts";
import type { AgreedTime } from "../execution/time/agreed-time.ts";
import type { ClientTable } from "../state/clients/client-table.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import type { RequestQueue } from "./request-queue.ts";

interface PredecessorsOptions {
  readonly clients: ClientTable;
  readonly executor: Pick<Executor, "isAdmission">;
  readonly time?: AgreedTime;
  readonly epoch?: EpochState;
}

/**
 * A replica holds a request only if the request's predecessor is ordered or held too. Otherwise a client
 * could make its coordinator propose a request for ever, and make other replicas suspect that coordinator
 * (docs/adr/client-sessions.md).
 */
export class Predecessors {
  readonly #options: PredecessorsOptions;
  readonly #queue: RequestQueue;

  constructor(options: PredecessorsOptions, queue: RequestQueue) {
    this.#options = options;
    this.#queue = queue;
  }

  /** Whether the request names a predecessor that is neither ordered nor held. */
  isMissing({ client, predecessor }: Request): boolean {
    if (predecessor === 0) return false;
    const held = this.#queue.get(client, predecessor);
    if (held !== undefined && !this.#isOfHost(held)) return false;
    return predecessor > lastOrdered(client, this.#options.clients, this.#options.time);
  }

  /** Forgets the held requests of a client whose predecessors were dropped from the queue. */
  prune(client: Digest): void {
    this.#queue.prune(client, (request) => !this.isMissing(request));
  }

  /** A replica's own requests may never use up their timestamps, so they are no predecessors. */
  #isOfHost(request: Request): boolean {
    const { executor, time, epoch } = this.#options;
    return (
      time?.isReading(request) === true || epoch?.isReady(request) === true || executor.isAdmission(request)
    );
  }
}
