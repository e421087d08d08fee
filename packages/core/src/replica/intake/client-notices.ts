import type { Outbox } from "../../effects/port.ts";
import { BULK_BYTES_MIN } from "../../kernel/flow.ts";
import type { Digest, Micros, ReplicaId } from "../../kernel/ids.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import { hasSession } from "../../wire/clients/client-id.ts";
import type { Notice, QueueReport } from "../../wire/clients/client-link.ts";
import type { Inquiry } from "../../wire/clients/client-protocol.ts";
import { RefusalCode, type Reply } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { lastOrdered } from "../execution/executor.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import { answerAgain } from "../replies/replies.ts";
import type { ProposalWindow } from "./proposal-window.ts";
import type { RequestHandler } from "./request-handler.ts";

interface NoticeParts {
  readonly options: {
    readonly self: ReplicaId;
    readonly outbox: Outbox;
    readonly parameters: Parameters;
    readonly links?: PeerLinks | undefined;
    readonly transit?: Transit | undefined;
  };
  readonly state: Pick<ExecutionState, "clients" | "time" | "epoch">;
  readonly orderer: Pick<Orderer, "routing">;
  readonly handler: RequestHandler;
  readonly proofs: ExecutionProofs;
  readonly window: ProposalWindow | undefined;
}

/** Tells clients about this replica's queue, and answers their inquiries (docs/design.md#admission-control). */
export class ClientNotices {
  readonly #parts: NoticeParts;
  /** The clients that were told of a long queue in this status period. */
  readonly #told = new Set<Digest>();
  #deliveredAt: Micros = Number.NEGATIVE_INFINITY;

  constructor(parts: NoticeParts) {
    this.#parts = parts;
  }

  /** The highest timestamp that a client must not use again. */
  latestOf(client: Digest): number {
    const { clients, time } = this.#parts.state;
    return Math.max(clients.latest(client), lastOrdered(client, clients, time));
  }

  /** The present notice for a client. The gate takes it as sent. */
  of(client: Digest): Notice {
    const latest = this.latestOf(client);
    const assigns = this.#parts.orderer.routing.partitioned;
    this.#parts.handler.gate.onNotice(client);
    return { client, latest, assigns, queue: this.#report(client) };
  }

  /** Sends a client its present notice, with these members added. */
  send(client: Digest, fields: Pick<Notice, "moveTo" | "lacks" | "passed" | "uploadWait"> = {}): void {
    this.#parts.options.outbox.push({ type: "notice", notice: { ...this.of(client), ...fields } });
  }

  /**
   * Called when a batch of this replica has executed. While batches wait for the links, the clients with long
   * requests get a notice in each status period.
   */
  onDelivered(requests: readonly Request[]): void {
    const { options, window } = this.#parts;
    if (options.links !== undefined) this.#deliveredAt = options.links.now();
    if (window?.isCongested !== true) return;
    for (const { client, bytes } of requests) {
      if (bytes.length < BULK_BYTES_MIN) continue;
      if (!this.#told.has(client)) this.send(client);
      this.#told.add(client);
    }
  }

  /** Begins a status period. */
  renew(): void {
    this.#told.clear();
  }

  /** Answers an inquiry. An inquiry has no signature, so it adds no request to the queue. */
  answer({ client, isOverdue, requests, uploadBytes }: Inquiry): void {
    if (uploadBytes !== undefined) return this.#answerAtGate(client, uploadBytes, isOverdue);
    const { handler, state } = this.#parts;
    const ordered = lastOrdered(client, state.clients, state.time);
    const passed = requests.filter((each) => each.timestamp <= ordered && !this.#replyAgain(client, each));
    const open = requests.filter(({ timestamp }) => timestamp > ordered);
    const lacks: Digest[] = [];
    for (const { timestamp, digest } of open) {
      const held = handler.held(client, timestamp);
      if (held?.digest !== digest) lacks.push(digest);
      else if (isOverdue) handler.submit(held);
    }
    if (open[0] !== undefined) handler.responder.redirect({ client, timestamp: open[0].timestamp });
    this.send(client, { lacks, passed: passed.map(({ digest }) => digest) });
  }

  #answerAtGate(client: Digest, bytes: number, isOverdue: boolean): void {
    const { handler, orderer, options } = this.#parts;
    if (bytes === 0) return handler.gate.withdraw(client, isOverdue);
    if (orderer.routing.away.includes(options.self))
      handler.responder.refuse({ client, timestamp: 0 }, RefusalCode.NoHome);
    handler.gate.ask(client, bytes, isOverdue);
  }

  /**
   * Returns false if there is no reply to send. Without a session, anybody could guess a query's digest and
   * so ask for its result.
   */
  #replyAgain(client: Digest, { timestamp, digest }: Inquiry["requests"][number]): boolean {
    const { options, state, proofs } = this.#parts;
    const reply = (kept: Reply): void => options.outbox.push({ type: "reply", reply: kept });
    const sources = { clients: state.clients, time: state.time, epoch: state.epoch, proofs, reply };
    return hasSession(client) && answerAgain({ client, timestamp, digest }, sources) === null;
  }

  /**
   * Whether this replica leaves it to the client to bring its requests to a working coordinator. Forwarding
   * long requests over full links would send them twice, and a client that can choose its coordinator needs
   * no help against censorship.
   */
  leavesToClient(client: Digest): boolean {
    return this.#holdsLong(client) && this.#parts.options.transit?.isAnySending === true;
  }

  /**
   * Whether the client can choose its coordinator and has sent a long request here, as it does when it moves
   * here.
   */
  #holdsLong(client: Digest): boolean {
    const { orderer, handler } = this.#parts;
    const isLong = (request: Request): boolean =>
      request.bytes.length >= BULK_BYTES_MIN && !request.mayBeControl;
    return orderer.routing.partitioned && handler.queue.of(client).some(isLong);
  }

  #report(client: Digest): QueueReport {
    const { options, handler, window } = this.#parts;
    const { self, links, transit, parameters } = options;
    if (links === undefined || window === undefined) return { wait: 0, batchBytes: 0, isProgressing: false };
    const coordinator = handler.coordinatorOf(client);
    const hasDelivered = links.now() - this.#deliveredAt < parameters.statusPeriod;
    const holdsLong = this.#holdsLong(client);
    // A batch that a quorum has taken may wait for the batches that other coordinators still send.
    const awaitsValues = holdsLong && (transit?.isBacklogged === true || transit?.isAnySending === true);
    // The clients of other coordinators take a size for a report of full links, which one slow batch is not.
    const isLimited = coordinator === self ? window.isCongested : transit?.isLoaded;
    return {
      wait: window.rate > 0 ? (handler.queuedBytes * 1e6) / window.rate : 0,
      batchBytes: isLimited ? window.batchBytes : 0,
      ...(handler.gate.isContendedFor(client) && { isContended: true }),
      isProgressing:
        coordinator === self || holdsLong
          ? hasDelivered || awaitsValues || links.areSaturated || transit?.isCrowded === true
          : transit?.mayBeSending(coordinator) === true,
    };
  }
}
