import type { Port } from "../effects/port.ts";
import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import { type Rules, rulesOf } from "../kernel/rules.ts";
import type { Orderer } from "../ordering/orderer.ts";
import type { Parameters } from "../parameters.ts";
import { Forward } from "../wire/forward.ts";
import type { ExecProof } from "../wire/messages.ts";
import { type Refusal, RefusalCode, type Reply } from "../wire/reply.ts";
import { isSupported, type Request } from "../wire/request.ts";
import type { ClientTable } from "./client-table.ts";
import type { EpochState } from "./epochs/epoch-state.ts";
import type { ExecutionProofs } from "./execution-proofs.ts";
import { type Answered, type Executor, lastOrdered } from "./executor.ts";
import { HostRequestWaits } from "./host-request-waits.ts";
import { Predecessors } from "./predecessors.ts";
import { answerAgain, plain, proven } from "./replies.ts";
import { RequestQueue } from "./request-queue.ts";
import type { AgreedTime } from "./time/agreed-time.ts";

/** In one status period, a peer may forward at most `intakeBytesMax` divided by this number. */
const FORWARDED_SHARE = 4;
/**
 * Maximum bytes of requests forwarded to a new primary at once: 8 MiB. The remaining requests are forwarded
 * when half of their timeout has passed.
 */
const FORWARD_AT_ONCE_BYTES_MAX = 8_388_608;

export interface RequestHandlerOptions {
  readonly self: ReplicaId;
  readonly orderer: Pick<Orderer, "routing" | "executed">;
  /** The outlet for effects: asks the driver to send messages and report faulty peers. */
  readonly port: Pick<Port, "send" | "report">;
  readonly parameters: Parameters;
  readonly clients: ClientTable;
  readonly executor: Executor;
  readonly time?: AgreedTime;
  readonly epoch?: EpochState;
  readonly proofs: ExecutionProofs;
  readonly reply: (reply: Reply) => void;
}

/**
 * Accepts client requests and sends replies (DQBFT 3.2.6; dqbft.md 4.1). An accepted request waits in the
 * `RequestQueue` until the orderer takes it in a batch. After the `Executor` has run the batch, the reply is sent
 * either directly (`onAnswered`) or once `ExecutionProofs` has a proof (`onProven`). A repeated request is
 * answered from the `ClientTable`.
 */
export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #rules: Rules;
  readonly #queue: RequestQueue;
  readonly #predecessors: Predecessors;
  readonly #hostWaits: HostRequestWaits;
  /** Bytes of requests that each peer has forwarded in this period. */
  readonly #forwardedBytes = new Map<ReplicaId, number>();
  /** The number of clock readings that were queued since the last batch. */
  #readings = 0;

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    this.#rules = rulesOf(options.parameters);
    const { pipeline, intakeBytesMax, batchBytes } = options.parameters;
    this.#queue = new RequestQueue({ pipeline, bytesMax: intakeBytesMax, batchBytes });
    this.#predecessors = new Predecessors(options, this.#queue);
    this.#hostWaits = new HostRequestWaits(options.orderer, (request) => this.#isWanted(request));
  }

  /**
   * Whether the batch should be proposed at once: it is full, or has all clock readings that this replica can
   * add.
   */
  get hasFullBatch(): boolean {
    if (this.#queue.full || this.#readings === 0) return this.#queue.full;
    const { orderer, time } = this.#options;
    return (
      orderer.routing.partitioned ||
      this.#readings + (time?.readings.size ?? 0) >= (time?.readingsNeeded ?? 0)
    );
  }

  /** The number of requests that could be proposed now. */
  get queuedRequests(): number {
    return this.#queue.queuedRequests;
  }

  get queuedBytes(): number {
    return this.#queue.queuedBytes;
  }

  submit(request: Request): void {
    const { client, timestamp } = request;
    if (request.valid !== true) return this.#refuse(request, RefusalCode.BadSignature);
    if (!isSupported(request, this.#rules)) return this.#refuse(request, RefusalCode.Malformed);
    if (this.#isHostRequest(request)) return this.#refuse(request, RefusalCode.NotAdmitted);
    if (!this.#isNew(request)) return this.#answerAgain(request);
    const refusal = this.#policyRefusal(client);
    if (refusal !== null) return this.#refuse(request, refusal);
    if (request.mayBeControl && this.#options.executor.isAdmission(request))
      return this.#refuse(request, RefusalCode.NotAdmitted);
    if (this.#options.executor.isTooFarAhead(client, timestamp))
      return this.#refuse(request, RefusalCode.TooFarAhead);
    this.#accept(request);
  }

  #accept(request: Request): void {
    const { client } = request;
    const coordinator = this.coordinatorOf(client);
    const ours = coordinator === this.#options.self;
    // After `Busy`, a client sends the refused requests again, oldest first.
    const { time } = this.#options;
    const isCrowded = time?.turns?.waiting.has(request.identity) && time.deferred.isCrowded(request.identity);
    const outcome =
      isCrowded || this.#predecessors.isMissing(request) ? "busy" : this.#queue.add(request, ours);
    if (outcome === "busy") return this.#refuse(request, RefusalCode.Busy);
    // A request for another coordinator is kept too: that coordinator must propose it in time, and this
    // replica may become the coordinator (dqbft.md 4.1, 8).
    if (!ours || outcome === "known") this.#options.orderer.routing.expect(request, coordinator);
    if (!ours || this.#options.orderer.routing.away.length > 0) this.redirect(request);
  }

  /** Tells the client if its coordinator is away, or is another replica. */
  redirect(request: Pick<Request, "client" | "timestamp">): void {
    const coordinator = this.coordinatorOf(request.client);
    if (this.#options.orderer.routing.away.includes(coordinator)) this.#refuse(request, RefusalCode.NoHome);
    else if (coordinator !== this.#options.self) this.#refuse(request, RefusalCode.NotCoordinator);
  }

  get queue(): Pick<RequestQueue, "of" | "held" | "yield" | "adoptParked"> {
    return this.#queue;
  }

  /** The queued, parked or proposed request with this timestamp. */
  held(client: Digest, timestamp: number): Request | undefined {
    return this.#queue.get(client, timestamp);
  }

  /**
   * Handles a request that a peer forwards in case the client did not reach this replica. No refusal is sent.
   */
  onForward(from: ReplicaId, { request }: Forward): void {
    const { client, timestamp } = request;
    if (request.valid !== true || !isSupported(request, this.#rules))
      return this.#options.port.report(from, Misbehaviour.BadValue);
    const spent = (this.#forwardedBytes.get(from) ?? 0) + request.bytes.length;
    if (spent > this.#options.parameters.intakeBytesMax / FORWARDED_SHARE) return;
    this.#forwardedBytes.set(from, spent);
    if (this.#isReading(request)) return this.onReading(request);
    if (this.#isReady(request)) return this.onReady(request);
    if (this.#options.executor.isTooFarAhead(client, timestamp)) return;
    if (this.#options.executor.isAdmission(request)) return this.#queueIfWanted(request, "readmission");
    if (!this.#isNew(request) || !this.#coordinates(client) || this.#predecessors.isMissing(request)) return;
    if (this.#policyRefusal(client) === null) this.#queue.add(request, true);
  }

  /** Whether a `Ready` or a request for readmission would have an effect if it were ordered now. */
  #isWanted(request: Request): boolean {
    const { orderer, executor, epoch } = this.#options;
    if (!this.#isNew(request) || epoch?.hasEnded === true) return false;
    const slot = (epoch?.slotsBefore ?? 0) + orderer.executed + 1;
    return this.#isReady(request) || executor.wouldAdmit(request, slot);
  }

  /** Queues a `Ready` or a request for readmission, if it is wanted. Where every replica proposes, every replica serves the request. */
  #queueIfWanted(request: Request, kind: "ready" | "readmission"): void {
    if (!this.#isWanted(request)) return;
    this.#queueHostRequest(request);
    if (!this.#mayPropose(request)) this.#hostWaits.expect(request, kind, this.coordinatorOf(request.client));
  }

  /**
   * Queues a reading of a replica's clock. Even a reading for an old round of the agreed time is ordered,
   * because replicas that wait for the reading would otherwise suspect a correct primary.
   */
  onReading(request: Request): void {
    if (this.#isNew(request) && this.#queueHostRequest(request)) this.#readings += 1;
  }

  /** Queues an authentic request if it is the awaited `Ready` of a member of the next epoch. */
  onReady(request: Request): void {
    if (!this.#isReady(request) || !this.#isNew(request)) return;
    this.#queue.settle(request.client, request.timestamp - 1); // Drops the member's `Ready` for earlier changes.
    this.#queueIfWanted(request, "ready");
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
      held.timestamp === timestamp && this.#isReady(held) && !this.#isNew(held);
    if (this.#queue.of(client).some(isInTheWay)) this.#queue.settle(client, timestamp);
    const ours = this.#mayPropose(request);
    const outcome = this.#queue.add(request, ours);
    if (outcome !== "busy" && !ours)
      this.#options.orderer.routing.expect(request, this.coordinatorOf(request.client));
    return ours && outcome === "taken";
  }

  /** Resets the peers' forwarding quotas and the budget of late proofs at the start of a status period. */
  renew(): void {
    this.#forwardedBytes.clear();
    this.#queue.renew();
    this.#hostWaits.settle();
    this.#options.proofs.late?.renew();
  }

  /** Removes and returns the requests for the next batch. */
  takeBatch(batchBytes?: number, how: "take" | "takeLight" = "take"): readonly Request[] {
    this.#readings = 0;
    return this.#queue[how]((request) => this.#isNew(request) && this.#mayPropose(request), batchBytes);
  }

  /**
   * Forgets the executed requests. Returns the requests whose clients get the proof from this replica, even
   * if another replica is the collector. A client can be connected to this replica alone while another
   * replica proposes its request, as after each turn of MirBFT. In the papers' protocols, that client must
   * retry.
   */
  onExecuted(answered: readonly Answered[]): readonly Answered[] {
    const { parameters, orderer } = this.#options;
    const held: Answered[] = [];
    for (const each of answered) {
      const { client, timestamp, wasDeferred } = each;
      const wasHeld = this.#queue.settle(client, timestamp);
      if (wasDeferred === true ? this.#coordinates(client) : wasHeld && parameters.replies === "proven")
        held.push(each);
      orderer.routing.served(client, timestamp);
    }
    this.#hostWaits.settle();
    return held;
  }

  /**
   * Stops proposing and awaiting the requests of a client or host up to `timestamp`, because they are
   * ordered.
   */
  onTaken(client: Digest, timestamp: number): void {
    this.#queue.settle(client, timestamp);
    this.#options.orderer.routing.served(client, timestamp);
    this.#hostWaits.settle();
  }

  /**
   * Handles a delivered batch of this replica. Requests that did not execute, because their client has moved, their
   * predecessor has not executed or the limit on results was reached, are queued again or forwarded to their coordinator.
   */
  onDelivered(requests: readonly Request[]): void {
    const { executor, orderer, self } = this.#options;
    const may = (request: Request): boolean =>
      this.#isHostRequest(request)
        ? this.#mayPropose(request)
        : this.#coordinates(request.client) && executor.maySubmit(request.client);
    for (const request of requests)
      if (this.#predecessors.isMissing(request)) this.#predecessors.prune(request.client);
    for (const request of this.#queue.giveBack(requests, may)) {
      const coordinator = this.coordinatorOf(request.client);
      if (coordinator === self) continue; // The client policy no longer allows this client.
      orderer.routing.expect(request, coordinator);
      this.#forward(request);
    }
  }

  /**
   * Forwards a client's waiting requests to its coordinator, which may lack them. Called when half of the
   * coordinator's timeout has passed. Returns false if there is nothing to forward.
   */
  forward(client: Digest): boolean {
    const { executor, epoch } = this.#options;
    if (epoch?.hasEnded === true) return false;
    this.#predecessors.prune(client);
    const timed = this.#hostWaits.requestOf(client);
    const waiting = timed ? [timed] : this.#queue.of(client).filter((request) => this.#isNew(request));
    const hasHostRequest = waiting.some(
      (request) => executor.isAdmission(request) || this.#isHostRequest(request),
    );
    if (this.#policyRefusal(client) !== null && !hasHostRequest) return false;
    for (const request of waiting) this.#forward(request);
    return waiting.length > 0;
  }

  /** Queues again the requests of a local proposal that a view change dropped or replaced (dqbft.md 4.1). */
  onDropped(requests: readonly Request[]): void {
    for (const { client } of requests) this.#queue.settle(client, this.#lastSettled(client));
    this.onDelivered(requests);
  }

  /**
   * Handles a change of primary. Requests that this replica queued but did not propose are forwarded to the
   * new primary, because no other replica may have them.
   */
  onMoved(): void {
    const { routing } = this.#options.orderer;
    if (routing.partitioned) return;
    const isOurs = (client: Digest): boolean => this.#coordinates(client);
    this.#queue.adoptParked(isOurs);
    let room = FORWARD_AT_ONCE_BYTES_MAX;
    for (const request of this.#queue.yield(isOurs)) {
      room -= request.bytes.length;
      if (room >= 0) this.#forward(request);
    }
    for (const request of this.#queue.parked()) routing.expect(request, this.coordinatorOf(request.client));
  }

  /**
   * Drops the waiting requests that have already executed according to a client table from state transfer.
   */
  onInstalled(): void {
    const { orderer } = this.#options;
    this.#hostWaits.settle();
    this.#queue.settleAll((client) => {
      const last = this.#lastSettled(client);
      orderer.routing.served(client, last);
      return last;
    });
  }

  /**
   * Called after clients were evicted. Drops the waiting requests at or below the new floor, and routes the
   * requests of the `moved` clients to their default coordinators.
   */
  onEvicted(moved: readonly Digest[]): void {
    this.onInstalled();
    for (const client of moved) this.onAssigned(client);
  }

  onAssigned(client: Digest): void {
    if (this.#coordinates(client)) this.#queue.adopt(client);
    const newest = this.#queue.of(client).at(-1);
    if (newest !== undefined) this.#options.orderer.routing.expect(newest, this.coordinatorOf(client));
  }

  /** Sends each client a reply without a proof, for protocols with plain replies (pbft.md 10.1). */
  onAnswered(answered: readonly Answered[]): void {
    for (const { client, reply } of answered) if (reply !== null) this.#options.reply(plain(client, reply));
  }

  /**
   * Sends a reply without a proof to each client that `needs` selects, even if this replica is not its
   * coordinator.
   */
  answerPlainly(answered: readonly Answered[], needs: (client: Digest) => boolean): void {
    for (const { client, timestamp, reply } of answered) {
      const kept = needs(client) ? (reply ?? this.#options.clients.reply(client, timestamp)) : undefined;
      if (kept !== undefined) this.#options.reply(plain(client, kept));
    }
  }

  /** Sends each client a reply with the proof (linear-hybster.md 5). */
  onProven(proof: ExecProof, answered: readonly Answered[]): void {
    for (const { client, timestamp, reply } of answered) {
      const kept = reply ?? this.#options.clients.reply(client, timestamp);
      if (kept !== undefined) this.#options.reply(proven(client, kept, proof));
    }
  }

  /** Sends a proof that this replica has collected to the coordinators of deferred requests. Drivers may delay the proof's broadcast. */
  sendProofToCoordinators(proof: ExecProof, answered: readonly Answered[]): void {
    const deferred = answered.filter(({ wasDeferred }) => wasDeferred === true);
    for (const coordinator of new Set(deferred.map(({ client }) => this.coordinatorOf(client))))
      if (coordinator !== this.#options.self) this.#options.port.send(coordinator, proof);
  }

  coordinatorOf(client: Digest): ReplicaId {
    const { orderer, clients } = this.#options;
    return orderer.routing.coordinatorOf(client, clients.coordinator(client));
  }

  #forward(request: Request): void {
    const coordinator = this.coordinatorOf(request.client);
    if (coordinator !== this.#options.self) this.#options.port.send(coordinator, new Forward(request));
  }

  #mayPropose(request: Request): boolean {
    const { executor, orderer } = this.#options;
    const isOfHost = request.mayBeControl && (executor.isAdmission(request) || this.#isHostRequest(request));
    return (isOfHost && orderer.routing.partitioned) || this.#coordinates(request.client);
  }

  #isReading(request: Request): boolean {
    return this.#options.time?.isReading(request) === true;
  }

  #isReady(request: Request): boolean {
    return this.#options.epoch?.isReady(request) === true;
  }

  /**
   * Whether the request is a clock reading or a `Ready`. Replicas submit these requests, and get no reply.
   */
  #isHostRequest(request: Request): boolean {
    return request.mayBeControl && (this.#isReading(request) || this.#isReady(request));
  }

  /**
   * Whether the request is not ordered yet and still can be. Clock readings number their timestamps
   * separately.
   */
  #isNew(request: Request): boolean {
    const { clients, time, epoch } = this.#options;
    if (request.mayBeControl) {
      if (epoch?.isReady(request) === true) return epoch.awaits(request);
      if (time?.isReading(request) === true) return request.timestamp > time.lastReading(request.client);
    }
    return request.timestamp > lastOrdered(request.client, clients, time);
  }

  /** The timestamp up to which held requests under this key are dropped. A host repeats a request that is dropped too early. */
  #lastSettled(client: Digest): number {
    const { clients, time } = this.#options;
    return Math.max(lastOrdered(client, clients, time), time?.lastReading(client) ?? 0);
  }

  #coordinates(client: Digest): boolean {
    return this.coordinatorOf(client) === this.#options.self;
  }

  #policyRefusal(client: Digest): RefusalCode | null {
    const { executor } = this.#options;
    if (executor.maySubmit(client)) return null;
    return executor.admits(client) ? RefusalCode.TooManyClients : RefusalCode.NotAdmitted;
  }

  #answerAgain(request: Request): void {
    const refusal = answerAgain(request, this.#options);
    if (refusal !== null) this.#refuse(request, refusal);
  }

  #refuse({ client, timestamp }: Pick<Request, "client" | "timestamp">, code: RefusalCode): void {
    const refusal: Refusal = {
      type: "refusal",
      client,
      timestamp,
      code,
      coordinator: this.coordinatorOf(client),
      ...(code === RefusalCode.NoHome && { away: this.#options.orderer.routing.away }),
    };
    this.#options.reply(refusal);
  }
}
