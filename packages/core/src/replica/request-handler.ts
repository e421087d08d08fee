import type { Port } from "../effects/port.ts";
import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { Orderer } from "../ordering/orderer.ts";
import type { Parameters } from "../parameters.ts";
import { Forward } from "../wire/forward.ts";
import type { ExecProof } from "../wire/messages.ts";
import { type Refusal, RefusalCode, type Reply } from "../wire/reply.ts";
import type { Request } from "../wire/request.ts";
import type { ClientTable } from "./client-table.ts";
import type { ExecutionProofs } from "./execution-proofs.ts";
import type { Answered, Executor } from "./executor.ts";
import type { KeptReply } from "./kept-replies.ts";
import { RequestQueue } from "./request-queue.ts";

/** In one status period, a peer may forward at most `intakeBytesMax` divided by this number. */
const FORWARDED_SHARE = 4;
/**
 * Maximum bytes of requests forwarded to a new primary at once: 8 MiB. The remaining requests are forwarded
 * when half of their timeout has passed.
 */
const HANDOVER_BYTES_MAX = 8_388_608;

export interface RequestHandlerOptions {
  readonly self: ReplicaId;
  readonly orderer: Pick<Orderer, "routing" | "executed">;
  readonly port: Pick<Port, "send" | "report">;
  readonly parameters: Parameters;
  readonly clients: ClientTable;
  readonly executor: Executor;
  readonly proofs: ExecutionProofs;
  readonly reply: (reply: Reply) => void;
}

/**
 * Admits client requests and sends replies (DQBFT 3.2.6; dqbft.md 4.1). An admitted request waits in the
 * `RequestQueue` until the orderer takes it in a batch. After the `Executor` has run the batch, the reply is sent
 * either directly (`onAnswered`) or once `ExecutionProofs` has a proof (`onProven`). A repeated request is
 * answered from the `ClientTable`.
 */
export class RequestHandler {
  readonly #options: RequestHandlerOptions;
  readonly #queue: RequestQueue;
  /** Bytes of requests that each peer has forwarded in this period. */
  readonly #forwardedBytes = new Map<ReplicaId, number>();

  constructor(options: RequestHandlerOptions) {
    this.#options = options;
    const { pipeline, intakeBytesMax, batchBytes } = options.parameters;
    this.#queue = new RequestQueue({ pipeline, bytesMax: intakeBytesMax, batchBytes });
  }

  get hasFullBatch(): boolean {
    return this.#queue.full;
  }

  /** Requests that could be proposed now. */
  get queuedRequests(): number {
    return this.#queue.queuedRequests;
  }

  get queuedBytes(): number {
    return this.#queue.queuedBytes;
  }

  submit(request: Request): void {
    const { client, timestamp } = request;
    if (request.valid !== true) return this.#refuse(request, RefusalCode.BadSignature);
    if (timestamp <= this.#options.clients.last(client)) return this.#answerAgain(request);
    const unadmitted = this.#unadmitted(client);
    if (unadmitted !== null) return this.#refuse(request, unadmitted);
    if (this.#options.executor.isAdmission(request)) return this.#refuse(request, RefusalCode.NotAdmitted);
    if (this.#options.executor.isTooFarAhead(client, timestamp))
      return this.#refuse(request, RefusalCode.TooFarAhead);
    const coordinator = this.coordinatorOf(client);
    const ours = coordinator === this.#options.self;
    const outcome = this.#queue.add(request, ours);
    if (outcome === "busy") return this.#refuse(request, RefusalCode.Busy);
    // A request for another coordinator is kept too: that coordinator must propose it in time, and this
    // replica may become the coordinator (dqbft.md 4.1, 8).
    if (!ours || outcome === "known") this.#options.orderer.routing.expect(request, coordinator);
    if (this.#options.orderer.routing.away.includes(coordinator)) this.#refuse(request, RefusalCode.NoHome);
    else if (!ours) this.#refuse(request, RefusalCode.NotCoordinator);
  }

  /**
   * Handles a request that a peer forwards in case the client did not reach this replica. No refusal is sent.
   */
  onForward(from: ReplicaId, { request }: Forward): void {
    const { client, timestamp } = request;
    if (request.valid !== true) return this.#options.port.report(from, Misbehaviour.BadValue);
    const spent = (this.#forwardedBytes.get(from) ?? 0) + request.bytes.length;
    if (spent > this.#options.parameters.intakeBytesMax / FORWARDED_SHARE) return;
    this.#forwardedBytes.set(from, spent);
    if (this.#options.executor.isTooFarAhead(client, timestamp)) return;
    if (this.#options.executor.isAdmission(request)) return this.#onAdmission(request);
    if (timestamp <= this.#options.clients.last(client) || !this.#coordinates(client)) return;
    if (this.#unadmitted(client) === null) this.#queue.add(request, true);
  }

  /**
   * Handles a replica's request for readmission. Any replica that may propose serves the request, because the
   * requester cannot certify proposals in its own instance.
   */
  #onAdmission(request: Request): void {
    const { orderer, clients, executor } = this.#options;
    const { client, timestamp } = request;
    if (timestamp <= clients.last(client) || !executor.wouldAdmit(request, orderer.executed + 1)) return;
    const ours = this.#mayPropose(request);
    if (this.#queue.add(request, ours) !== "busy" && !ours)
      orderer.routing.expect(request, this.coordinatorOf(client));
  }

  /** Resets the peers' forwarding quotas at the start of a status period. */
  renew(): void {
    this.#forwardedBytes.clear();
  }

  /** Requests for the next batch. */
  takeBatch(): readonly Request[] {
    const { clients } = this.#options;
    return this.#queue.take(
      (request) => request.timestamp > clients.last(request.client) && this.#mayPropose(request),
    );
  }

  /**
   * Forgets the executed requests, and returns those whose clients get the proof from this replica whoever collects it. A client can be
   * connected to this replica alone while another replica proposes its request, as after each turn of MirBFT. The papers' protocols
   * leave that client to its retry.
   */
  onExecuted(answered: readonly Answered[]): readonly Answered[] {
    const relays = this.#options.parameters.replies === "proven";
    const held = relays ? answered.filter(({ client, timestamp }) => this.#queue.has(client, timestamp)) : [];
    for (const { client, timestamp } of answered) {
      this.#queue.settle(client, timestamp);
      this.#options.orderer.routing.served(client, timestamp);
    }
    return held;
  }

  /**
   * Handles a delivered batch of this replica. Requests that did not execute, because their client has moved
   * or the limit on results was reached, are queued again or forwarded to their coordinator.
   */
  onDelivered(requests: readonly Request[]): void {
    const { executor, orderer, self } = this.#options;
    const may = ({ client }: Request): boolean => this.#coordinates(client) && executor.admits(client);
    for (const request of this.#queue.giveBack(requests, may)) {
      const coordinator = this.coordinatorOf(request.client);
      if (coordinator === self) continue; // The client is no longer admitted.
      orderer.routing.expect(request, coordinator);
      this.#forward(request);
    }
  }

  /**
   * Forwards a client's waiting requests to its coordinator, which may lack them. Called when half of the
   * coordinator's timeout has passed. Returns false if there is nothing to forward.
   */
  forward(client: Digest): boolean {
    const { clients } = this.#options;
    const waiting = this.#queue.of(client).filter(({ timestamp }) => timestamp > clients.last(client));
    const admission = waiting.some((request) => this.#options.executor.isAdmission(request));
    if (this.#unadmitted(client) !== null && !admission) return false;
    for (const request of waiting) this.#forward(request);
    return waiting.length > 0;
  }

  /** Queues again the requests of a local proposal that a view change dropped or replaced (dqbft.md 4.1). */
  onDropped(requests: readonly Request[]): void {
    const { clients } = this.#options;
    for (const { client } of requests) this.#queue.settle(client, clients.last(client));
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
    let room = HANDOVER_BYTES_MAX;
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
    const { clients, orderer } = this.#options;
    this.#queue.settleAll((client) => {
      const last = clients.last(client);
      orderer.routing.served(client, last);
      return last;
    });
  }

  /** Clients were evicted: waiting requests at or below the new floor never execute, and `moved` clients have their first coordinator again. */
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

  /** Sends each client a reply with the proof (linear-hybster.md 5). */
  onProven(proof: ExecProof, answered: readonly Answered[]): void {
    for (const { client, timestamp, reply } of answered) {
      const kept = reply ?? this.#options.clients.reply(client, timestamp);
      if (kept !== undefined) this.#options.reply(proven(client, kept, proof));
    }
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
    const anyone = orderer.routing.partitioned && executor.isAdmission(request);
    return anyone || this.#coordinates(request.client);
  }

  #coordinates(client: Digest): boolean {
    return this.coordinatorOf(client) === this.#options.self;
  }

  #unadmitted(client: Digest): RefusalCode | null {
    const { executor } = this.#options;
    if (executor.admits(client)) return null;
    return executor.anyone ? RefusalCode.TooManyClients : RefusalCode.NotAdmitted;
  }

  /**
   * Answers a repeated request from the client table: with a proven reply if the proof is known, and a plain
   * one.
   */
  #answerAgain(request: Request): void {
    const { clients, proofs, reply } = this.#options;
    const kept = clients.reply(request.client, request.timestamp);
    if (kept === undefined) return this.#refuse(request, this.#fateOf(request));
    if (kept.request !== request.digest) return this.#refuse(request, RefusalCode.TimestampUsed);
    const proof = proofs.proof(kept.seq, kept.entry);
    if (proof !== null) reply(proven(request.client, kept, proof));
    // A proof received from a peer is unverified, so a plain reply is sent too: f + 1 of those also suffice.
    reply(plain(request.client, kept));
  }

  /**
   * The refusal code for an old request without a kept reply. `Superseded` is used only if the request
   * certainly never executed, because the client then submits the commands again as a new request.
   */
  #fateOf({ client, timestamp }: Request): RefusalCode {
    if (this.#options.clients.hasExpired(client, timestamp)) return RefusalCode.Expired;
    const forgotten = this.#options.clients.hasForgotten(client, timestamp);
    return forgotten ? RefusalCode.TimestampUsed : RefusalCode.Superseded;
  }

  #refuse(request: Request, code: RefusalCode): void {
    const { client, timestamp } = request;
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

function plain(client: Digest, { timestamp, seq, entry, results }: KeptReply): Reply {
  return { type: "plain", client, timestamp, seq, entry, results };
}

function proven(client: Digest, kept: KeptReply, proof: ExecProof): Reply {
  const { timestamp, seq, entry, index, count, path, results } = kept;
  return {
    type: "proven",
    client,
    timestamp,
    seq,
    entry,
    index,
    count,
    path,
    results,
    aggregate: proof.aggregate,
  };
}
