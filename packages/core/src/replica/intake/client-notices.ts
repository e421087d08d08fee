import { BULK_BYTES_MIN } from "../../kernel/flow.ts";
import type { Digest, Micros } from "../../kernel/ids.ts";
import type { Delivery, Orderer } from "../../ordering/orderer.ts";
import { hasSession } from "../../wire/clients/client-id.ts";
import type { Notice, QueueReport } from "../../wire/clients/client-link.ts";
import type { Inquiry } from "../../wire/clients/client-protocol.ts";
import { RefusalCode } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import { requestsOf } from "../../wire/peers/batch.ts";
import type { PartContext } from "../base/part-context.ts";
import type { EntryListener } from "../execution/entry-step.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { lastOrdered } from "../execution/executor.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import { answerAgain } from "../replies/replies.ts";
import type { BatchSource } from "./batch-source.ts";
import type { RequestHandler } from "./request-handler.ts";
import type { Responder } from "./responder.ts";

interface NoticeParts {
  readonly orderer: Pick<Orderer, "routing">;
  readonly handler: RequestHandler;
  readonly responder: Responder;
  readonly proofs: ExecutionProofs;
  readonly batches: Pick<BatchSource, "window">;
}

/** Tells clients about this replica's queue, and answers their inquiries (docs/design.md#admission-control). */
export class ClientNotices implements EntryListener {
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: NoticeParts;
  /** The clients that were told of a long queue in this status period. */
  readonly #told = new Set<Digest>();
  #deliveredAt: Micros = Number.NEGATIVE_INFINITY;

  constructor(context: PartContext, state: ExecutionState, parts: NoticeParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
  }

  /** The highest timestamp that a client must not use again. */
  latestOf(client: Digest): number {
    const { clients, time } = this.#state;
    return Math.max(clients.latest(client), lastOrdered(client, clients, time));
  }

  /** The present notice for a client. Admission control takes it as sent. */
  of(client: Digest): Notice {
    const latest = this.latestOf(client);
    const assigns = this.#parts.orderer.routing.partitioned;
    this.#parts.handler.admissionControl.onNotice(client);
    return { client, latest, assigns, queue: this.#report(client) };
  }

  /** Sends a client its present notice, with these members added. */
  send(client: Digest, fields: Pick<Notice, "moveTo" | "lacks" | "passed" | "uploadWait"> = {}): void {
    this.#context.outbox.push({ type: "notice", notice: { ...this.of(client), ...fields } });
  }

  /**
   * While this replica's batches wait for the links, the clients with long requests in them get a notice in each status
   * period.
   */
  onExecuted({ coordinator, value }: Delivery): void {
    const { self, hash, links } = this.#context;
    if (coordinator !== self) return;
    if (links !== undefined) this.#deliveredAt = links.now();
    if (this.#parts.batches.window?.isCongested !== true) return;
    for (const { client, bytes } of requestsOf(value, hash)) {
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
    if (uploadBytes !== undefined) return this.#answerCreditRequest(client, uploadBytes, isOverdue);
    const { handler, responder } = this.#parts;
    const ordered = lastOrdered(client, this.#state.clients, this.#state.time);
    const passed = requests.filter((each) => each.timestamp <= ordered && !this.#replyAgain(client, each));
    const open = requests.filter(({ timestamp }) => timestamp > ordered);
    const lacks: Digest[] = [];
    for (const { timestamp, digest } of open) {
      const held = handler.held(client, timestamp);
      if (held?.digest !== digest) lacks.push(digest);
      else if (isOverdue) handler.submit(held);
    }
    if (open[0] !== undefined) responder.redirect({ client, timestamp: open[0].timestamp });
    this.send(client, { lacks, passed: passed.map(({ digest }) => digest) });
  }

  #answerCreditRequest(client: Digest, bytes: number, isOverdue: boolean): void {
    const { handler, orderer, responder } = this.#parts;
    if (bytes === 0) return handler.admissionControl.withdraw(client, isOverdue);
    if (orderer.routing.away.includes(this.#context.self))
      responder.refuse({ client, timestamp: 0 }, RefusalCode.NoHome);
    handler.admissionControl.ask(client, bytes, isOverdue);
  }

  /**
   * Returns false if there is no reply to send. Without a session, anybody could guess a query's digest and
   * so ask for its result.
   */
  #replyAgain(client: Digest, { timestamp, digest }: Inquiry["requests"][number]): boolean {
    return (
      hasSession(client) && answerAgain({ client, timestamp, digest }, this.#state, this.#parts) === null
    );
  }

  /**
   * Whether this replica leaves it to the client to bring its requests to a working coordinator. Forwarding
   * long requests over full links would send them twice, and a client that can choose its coordinator needs
   * no help against censorship.
   */
  leavesToClient(client: Digest): boolean {
    return this.#holdsLong(client) && this.#context.transit?.isAnySending === true;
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
    const { handler } = this.#parts;
    const { window } = this.#parts.batches;
    const { self, links, transit, parameters } = this.#context;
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
      ...(handler.admissionControl.isContendedFor(client) && { isContended: true }),
      isProgressing:
        coordinator === self || holdsLong
          ? hasDelivered || awaitsValues || links.areSaturated || transit?.isCrowded === true
          : transit?.mayBeSending(coordinator) === true,
    };
  }
}
