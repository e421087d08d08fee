import type { Digest } from "../../kernel/ids.ts";
import { type Refusal, RefusalCode, type Reply } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import { refusalOfUser } from "../../wire/clients/user-refusal.ts";
import type { ExecProof } from "../../wire/peers/messages.ts";
import type { PartContext } from "../base/part-context.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { Answered } from "../execution/executor.ts";
import { plain, proven } from "../replies/replies.ts";
import type { RequestPolicy, RoutingOrderer } from "./request-policy.ts";

interface ResponderParts {
  readonly orderer: RoutingOrderer;
  readonly policy: RequestPolicy;
}

/**
 * Sends replies and refusals to clients. A reply leaves directly after execution (`onAnswered`), or once
 * `ExecutionProofs` has a proof (`onProven`).
 */
export class Responder {
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: ResponderParts;

  constructor(context: PartContext, state: ExecutionState, parts: ResponderParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
  }

  send(reply: Reply): void {
    this.#context.outbox.push({ type: "reply", reply });
  }

  /** Tells the client if its coordinator is away, or is another replica. */
  redirect(request: Pick<Request, "client" | "timestamp">): void {
    const coordinator = this.#parts.policy.coordinatorOf(request.client);
    if (this.#parts.orderer.routing.away.includes(coordinator)) this.refuse(request, RefusalCode.NoHome);
    else if (coordinator !== this.#context.self) this.refuse(request, RefusalCode.NotCoordinator);
  }

  /** Sends each client a reply without a proof, for protocols with plain replies (pbft.md 10.1). */
  onAnswered(answered: readonly Answered[]): void {
    for (const { client, reply } of answered) if (reply !== null) this.send(plain(client, reply));
  }

  /**
   * Sends a reply without a proof to each client that `needs` selects, even if this replica is not its
   * coordinator.
   */
  answerPlainly(answered: readonly Answered[], needs: (client: Digest) => boolean): void {
    for (const { client, timestamp, reply } of answered) {
      const kept = needs(client) ? (reply ?? this.#state.clients.reply(client, timestamp)) : undefined;
      if (kept !== undefined) this.send(plain(client, kept));
    }
  }

  /** Sends each client a reply with the proof (linear-hybster.md 5). */
  onProven(proof: ExecProof, answered: readonly Answered[]): void {
    for (const { client, timestamp, reply } of answered) {
      const kept = reply ?? this.#state.clients.reply(client, timestamp);
      if (kept !== undefined) this.send(proven(client, kept, proof));
    }
  }

  /**
   * Figure 6 of the DQBFT paper: the collector sends each client one reply, with its results and the proof. The
   * coordinators of deferred requests get the proof at once, because drivers may delay its broadcast.
   */
  onCollected(proof: ExecProof, answered: readonly Answered[]): void {
    this.onProven(proof, answered);
    const deferred = answered.filter(({ wasDeferred }) => wasDeferred === true);
    for (const coordinator of new Set(deferred.map(({ client }) => this.#parts.policy.coordinatorOf(client))))
      if (coordinator !== this.#context.self) this.#context.port.send(coordinator, proof);
  }

  refuse({ client, timestamp }: Pick<Request, "client" | "timestamp">, code: RefusalCode): void {
    const reason = code === RefusalCode.NotAdmitted && this.#state.users.refusalOf(client);
    if (reason) return this.send(refusalOfUser(client, reason, timestamp));
    const refusal: Refusal = {
      type: "refusal",
      client,
      timestamp,
      code,
      coordinator: this.#parts.policy.coordinatorOf(client),
      ...(code === RefusalCode.NoHome && { away: this.#parts.orderer.routing.away }),
    };
    this.send(refusal);
  }
}
