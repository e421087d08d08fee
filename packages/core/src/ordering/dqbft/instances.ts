import {
  type Agreement,
  type AgreementParameters,
  type AgreementProtocol,
  type Standing,
  type Superior,
  Verdict,
} from "../../agreement/agreement.ts";
import { Port } from "../../effects/port.ts";
import type { InstanceId, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { present, violated } from "../../kernel/invariant.ts";
import type { Anchor } from "../../wire/peers/anchor.ts";
import { requestsOf } from "../../wire/peers/batch.ts";
import { Contradiction } from "../../wire/peers/contradiction.ts";
import { type Evidence, Proposal } from "../../wire/peers/messages.ts";
import type { Value } from "../../wire/value.ts";
import { judgeBatch } from "../batch-validity.ts";
import type { OrdererContext } from "../orderer.ts";
import type { Authenticator, DqbftRecipe } from "./authenticator.ts";
import { needsSecondCollector } from "./delays/long-batches.ts";
import { type OrderLimits, type OrderList, orderListOf, type Reference } from "./order-value.ts";
import { isPessimistic, judgeOrder, mayDisseminate } from "./voting-rules.ts";

export interface InstancesOptions {
  readonly recipe: DqbftRecipe;
  readonly context: OrdererContext;
  readonly authenticator: Authenticator;
  readonly limits: OrderLimits;
  /**
   * The header of the referenced slot in the current view of its dissemination instance (D-instance), if
   * this replica has that header.
   */
  readonly header: (reference: Reference) => Proposal | undefined;
}

/** The part of {@link Instances} that the other components use. */
export type InstanceTable = Pick<Instances, "of" | "order" | "orderInstance" | "port" | "all">;

/**
 * The n dissemination instances (D-instances) and the ordering instance (O-instance). Their callbacks are
 * queued as notices, which are processed after the call into the instance has returned.
 */
export class Instances {
  readonly order: Agreement;
  readonly orderInstance: InstanceId;
  /** The D-instance in which this replica proposes its clients' commands. */
  readonly own: Agreement;
  /** All instances, indexed by id: the D-instance of each replica, then the O-instance. */
  readonly all: readonly Agreement[];
  readonly #options: InstancesOptions;
  #notices: Notice[] = NO_NOTICES;
  readonly #ports: readonly Port[];
  /**
   * The last proposal of a D-instance that was judged. A backup asks twice: when it stores a proposal, and
   * before it votes.
   */
  #lastJudged: { readonly proposal: Proposal; readonly verdict: Verdict } | null = null;

  constructor(options: InstancesOptions) {
    this.#options = options;
    const { recipe, context, limits } = options;
    this.orderInstance = limits.n;
    this.#ports = Array.from({ length: limits.n + 1 }, (_, instance) => new Port(context.outbox, instance));
    const { orderWindow, disseminationWindow, pullDelay, viewChangeDelay } = context.parameters;
    const disseminating = { window: disseminationWindow, pullDelay, viewChangeDelay };
    const disseminators = Array.from({ length: limits.n }, (_, home) =>
      this.#create(home, recipe.disseminate, this.#disseminationSuperior(home), disseminating),
    );
    const ordering = { window: orderWindow, pullDelay, viewChangeDelay };
    this.order = this.#create(this.orderInstance, recipe.order, this.#orderSuperior(), ordering);
    this.all = [...disseminators, this.order];
    this.own = this.of(context.self);
  }

  of(instance: InstanceId): Agreement {
    return this.all[instance] ?? violated("the instance must exist in this cluster");
  }

  /** The port for messages of this instance's own protocol. */
  port(instance: InstanceId): Port {
    return present(this.#ports[instance], "the instance must exist in this cluster");
  }

  /** Whether the proposal belongs to the view in which the instance takes part now. */
  isCurrent(instance: InstanceId, proposal: Proposal): boolean {
    const { view, active } = this.of(instance);
    return active && proposal.view === view;
  }

  /** Whether any notices are queued. */
  get hasNotices(): boolean {
    return this.#notices.length > 0;
  }

  /** Removes and returns the queued notices. */
  takeNotices(): readonly Notice[] {
    const notices = this.#notices;
    this.#notices = NO_NOTICES;
    return notices;
  }

  /**
   * Creates one instance. The context is written field by field, because objects built by spreading get
   * different hidden classes in V8, which slows every access.
   */
  #create(
    instance: InstanceId,
    protocol: AgreementProtocol,
    superior: Superior,
    parameters: AgreementParameters,
  ): Agreement {
    const { context, authenticator } = this.#options;
    const { home, faults, members, lowOf, probation } = authenticator.address(instance);
    const { self, hash } = context;
    return protocol.create({
      instance,
      home,
      faults,
      members,
      lowOf,
      probation,
      self,
      hash,
      port: this.port(instance),
      superior,
      parameters,
      silent: context.silent,
      transit: context.transit,
    });
  }

  #disseminationSuperior(home: ReplicaId): Superior {
    return {
      entered: (standing) => this.#onEntered(home, standing),
      left: () => this.#onLeft(home),
      outrun: (anchor) => this.#onOutrun(anchor),
      judge: (proposal) => this.#judgeBatch(proposal),
      secondCollector: ({ bytes }) =>
        needsSecondCollector(bytes.length, this.#options.context.transit) ? this.order.primary : undefined,
      proposed: (proposal) => {
        // A fresh proposal that correct backups reject is not reported. It is never disseminated, so ordering
        // it by its header would block execution forever. Proposals that a new view repeats are never
        // rejected.
        const fresh = proposal.seq > this.of(home).standing.maximum;
        if (fresh && this.#judgeBatch(proposal) !== Verdict.Accept) return;
        this.#queueNotice({ type: "disseminating", instance: home, proposal });
      },
      contradicted: (first, second) => this.#onContradicted(home, first, second),
      committed: (seq, value) => this.#queueNotice({ type: "disseminated", instance: home, seq, value }),
    };
  }

  #onEntered(instance: InstanceId, standing: Standing): void {
    this.#queueNotice({ type: "entered", instance, standing });
  }

  #onContradicted(instance: InstanceId, first: Proposal, second: Proposal): void {
    this.#queueNotice({ type: "contradicted", proof: new Contradiction(instance, first, second) });
  }

  #onLeft(instance: InstanceId): void {
    this.#queueNotice({ type: "left", instance });
  }

  /** Called when an instance has seen a stable checkpoint beyond what this replica has executed. */
  #onOutrun(anchor: Anchor): void {
    this.#options.context.superior.outrun(anchor);
  }

  /** Queues a notice. The array starts with one element, because there is rarely a second. */
  #queueNotice(notice: Notice): void {
    if (this.#notices === NO_NOTICES) this.#notices = [notice];
    else this.#notices.push(notice);
  }

  #judgeBatch(proposal: Proposal): Verdict {
    if (this.#lastJudged?.proposal === proposal) return this.#lastJudged.verdict;
    const { limits, context } = this.#options;
    const batch = present(proposal.value, "a new proposal must have its value");
    const commands = requestsOf(batch, context.hash).length;
    const mayPropose = mayDisseminate(proposal.view, limits.n, commands);
    const verdict = mayPropose ? judgeBatch(batch, context.hash) : Verdict.Fault;
    this.#lastJudged = { proposal, verdict };
    return verdict;
  }

  #orderSuperior(): Superior {
    const { limits } = this.#options;
    return {
      entered: (standing) => this.#onEntered(this.orderInstance, standing),
      left: () => this.#onLeft(this.orderInstance),
      outrun: (anchor) => this.#onOutrun(anchor),
      judge: ({ value, evidence }) => {
        this.#queueNotice({ type: "judged", evidence });
        const order = present(value, "a new proposal must have its value");
        return judgeOrder(order, evidence, limits, (reference) => this.#hasEvidence(reference));
      },
      evidence: ({ evidence }) => completeEvidence(evidence, this.#options.header),
      proposed: ({ seq, value }) => {
        const order = present(value, "an accepted proposal has its value");
        this.#queueNotice({ type: "ordering", seq, list: orderListOf(order) });
      },
      contradicted: (first, second) => this.#onContradicted(this.orderInstance, first, second),
      committed: (seq, value) => this.#queueNotice({ type: "ordered", seq, list: orderListOf(value) }),
    };
  }

  #hasEvidence(reference: Reference): boolean {
    const { instance, seq } = reference;
    if (instance >= this.#options.limits.n) return false;
    const header = this.#options.header(reference);
    return (header !== undefined && !isPessimistic(header)) || this.of(instance).certificate(seq) !== null;
  }
}

const NO_NOTICES: Notice[] = [];

/** A callback of an instance, queued until the call into the instance has returned. */
export type Notice =
  /** A D-instance has stored a proposal that correct backups will vote for. */
  | { readonly type: "disseminating"; readonly instance: ReplicaId; readonly proposal: Proposal }
  | {
      readonly type: "disseminated";
      readonly instance: ReplicaId;
      readonly seq: SequenceNumber;
      readonly value: Value;
    }
  /** This replica has judged a new proposal of the O-instance, which carried this evidence. */
  | { readonly type: "judged"; readonly evidence: readonly Evidence[] }
  | { readonly type: "ordering" | "ordered"; readonly seq: SequenceNumber; readonly list: OrderList }
  | { readonly type: "contradicted"; readonly proof: Contradiction }
  | { readonly type: "entered"; readonly instance: InstanceId; readonly standing: Standing }
  | { readonly type: "left"; readonly instance: InstanceId };

/**
 * Completes the evidence of this replica's O-proposal once the proposal is certified. A local batch may have
 * been ordered with an uncertified draft header. Certificates are made in request order, so the certified
 * header now replaces the draft. If that header is missing because the D-instance has left its view, all
 * evidence is dropped and backups rely on their own.
 */
export function completeEvidence(
  evidence: readonly Evidence[],
  header: (reference: Reference) => Proposal | undefined,
): readonly Evidence[] {
  if (!evidence.some(isDraft)) return evidence;
  const complete = evidence.map((item) => {
    const { instance, message } = item;
    return isDraft(item)
      ? { instance, message: header({ type: "reference", instance, seq: message.seq }) ?? message }
      : item;
  });
  return complete.some(isDraft) ? [] : complete;
}

function isDraft({ message }: Evidence): boolean {
  return message instanceof Proposal && message.certificate.length === 0;
}
