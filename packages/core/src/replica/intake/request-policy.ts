import type { Port } from "../../effects/port.ts";
import { COUNTER_MAX, type Digest, type Micros, type ReplicaId } from "../../kernel/ids.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import type { Callers } from "../../wire/clients/accounts.ts";
import { RefusalCode, type Reply } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { RequestObserver } from "../base/request-observer.ts";
import { type Executor, lastOrdered } from "../execution/executor.ts";
import type { AgreedTime } from "../execution/time/agreed-time.ts";
import type { WorkTurns } from "../execution/time/work-turns.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import type { ClientTable } from "../state/clients/client-table.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import type { UserTable } from "../state/users/user-table.ts";

/** The parts of a replica that the handling of requests uses. */
export interface RequestParts extends Callers {
  readonly self: ReplicaId;
  readonly orderer: Pick<Orderer, "routing" | "executed">;
  /** The outlet for effects: asks the driver to send messages, set timers and report faulty peers. */
  readonly port: Pick<Port, "send" | "report" | "setTimer">;
  readonly parameters: Parameters;
  readonly clients: ClientTable;
  readonly executor: Executor;
  readonly time: AgreedTime;
  readonly turns: WorkTurns;
  readonly epoch: EpochState;
  readonly users?: UserTable | undefined;
  readonly proofs: ExecutionProofs;
  readonly reply: (reply: Reply) => void;
  /** The gate's clock; absent if the driver measures no times. */
  readonly links?: Pick<PeerLinks, "now"> | undefined;
  /** Sends a client its notice, with the gate's answer if the client has asked. */
  readonly tell?: (client: Digest, uploadWait?: Micros) => void;
  readonly requestObserver?: RequestObserver | undefined;
}

/** Decides from the executed state whether a request may still be ordered, and which replica proposes it. */
export class RequestPolicy {
  readonly #options: RequestParts;

  constructor(options: RequestParts) {
    this.#options = options;
  }

  readonly coordinatorOf = (client: Digest): ReplicaId => {
    const { orderer, clients } = this.#options;
    return orderer.routing.coordinatorOf(client, clients.coordinator(client));
  };

  mayPropose(request: Request): boolean {
    return (
      (this.isOfHost(request) && this.#options.orderer.routing.partitioned) ||
      this.coordinates(request.client)
    );
  }

  /** Whether a replica has signed the request with its host key. */
  isOfHost(request: Request): boolean {
    return (
      request.mayBeControl && (this.#options.executor.isAdmission(request) || this.isHostRequest(request))
    );
  }

  /** Whether the request is ordered, and waits for its turn or for the agreed time. */
  isDeferred(request: Request): boolean {
    return !this.isNew(request) && request.timestamp > this.#options.clients.last(request.client);
  }

  isReading(request: Request): boolean {
    return this.#options.time.isReading(request);
  }

  isReady(request: Request): boolean {
    return this.#options.epoch.isReady(request);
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
    const { clients, time, epoch } = this.#options;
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
    const { clients, time } = this.#options;
    // No coordinator proposes the requests of an ended key, so nobody may wait for them.
    if (this.#options.users?.excludes(client)) return COUNTER_MAX;
    return Math.max(lastOrdered(client, clients, time), time.lastReading(client));
  }

  coordinates(client: Digest): boolean {
    return this.coordinatorOf(client) === this.#options.self;
  }

  /** Why the client may not submit requests, or this request; null if it may. */
  refusalOf(client: Digest, request?: Request): RefusalCode | null {
    const { executor } = this.#options;
    if (executor.maySubmit(client, request)) return null;
    if (!executor.admits(client)) return RefusalCode.NotAdmitted;
    // This replica may not yet have executed the renewal that the request expects.
    return RefusalCode.Busy;
  }
}
