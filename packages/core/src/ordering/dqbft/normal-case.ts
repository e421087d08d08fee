// The normal case of DQBFT: Figure 5 and section 3.2.2 of the DQBFT paper.
//
// Each replica disseminates its clients' commands in its own agreement instance, a D-instance. One more instance, the
// O-instance, orders references to the slots of all D-instances. The votes inside an instance (D-Prepare, O-Prepare and
// the Commit messages) belong to its agreement protocol. README.md says where those steps of Figures 5 and 6 are. This
// file has the two PrePrepare steps, and execution.
import type { InstanceId, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { Evidence } from "../../wire/peers/messages.ts";
import type { Batches } from "../orderer.ts";
import type { Notice } from "./instances.ts";
import type { OrderPrimary } from "./order-primary.ts";
import type { Disseminators, OrderQueueLimits } from "./order-queue.ts";
import type { OrderList, Reference } from "./order-value.ts";
import type { Sequencer } from "./sequencer.ts";
import type { DqbftState } from "./state.ts";
import { isPessimistic } from "./voting-rules.ts";

/** What the normal case reports to the parts that handle failures, delays and observers. */
export interface Supervisor {
  /** This replica has commands, and may not propose them now. */
  onCannotPropose(): void;
  /** Follows the normal case's step for the notice. `touched` is the instance that has handled the event. */
  onNotice(notice: Notice, touched: InstanceId | null): void;
  /** Execution has ended, or waits for a reference. Returns whether the instances may make further progress. */
  afterExecution(blocked: Reference | null): boolean;
  /** The O-instance has accepted this replica's own proposal. */
  onAccepted(list: OrderList): void;
  onSettled(touched: InstanceId | null): void;
}

export interface NormalCaseParts {
  readonly state: DqbftState;
  readonly orderPrimary: OrderPrimary;
  readonly sequencer: Sequencer;
}

/** Takes a batch from its proposal to its execution. */
export class NormalCase {
  readonly #self: ReplicaId;
  readonly #parts: NormalCaseParts;
  readonly #supervisor: Supervisor;
  /** Whether `Batches` has yet to hear that this replica's batches have executed, which sets the next batch's size. */
  #hasBatchInFlight = false;

  constructor(self: ReplicaId, parts: NormalCaseParts, supervisor: Supervisor) {
    this.#self = self;
    this.#parts = parts;
    this.#supervisor = supervisor;
  }

  /** Figure 5, D-PrePrepare: proposes the waiting commands at the next slots of this replica's own D-instance. */
  disseminate(batches: Batches): void {
    if (!batches.waiting && !this.#hasBatchInFlight) return;
    if (batches.waiting && !this.#parts.state.instances.own.mayPropose) this.#supervisor.onCannotPropose();
    while (this.#proposeBatch(batches)) this.settle(this.#self);
  }

  /** Returns whether a batch was proposed. A replica proposes commands only in its own views, not as a substitute. */
  #proposeBatch(batches: Batches): boolean {
    const { state, sequencer } = this.#parts;
    const { own } = state.instances;
    const isIdle = (sequencer.cut[this.#self] ?? 0) >= own.nextSlot - 1;
    if (!(isIdle || batches.waiting) || !own.mayPropose || own.view % state.limits.n !== 0) return false;

    const batch = batches.next(isIdle);
    this.#hasBatchInFlight = batch !== null || (this.#hasBatchInFlight && !isIdle);
    if (batch === null) return false;
    state.submissions.add(own.propose(batch, []), batch);
    return true;
  }

  /**
   * Takes every step that the last event allows. Must not run inside a call of an instance. `touched` is the instance
   * that has handled the event, if any.
   */
  settle(touched: InstanceId | null): void {
    const { state, sequencer, orderPrimary } = this.#parts;
    for (;;) {
      for (const notice of state.instances.takeNotices()) {
        this.#onNotice(notice);
        this.#supervisor.onNotice(notice, touched);
      }

      // Section 3.2.2, execution: a batch executes when it is disseminated and ordered, and all before it have executed.
      const blocked = sequencer.run();
      const mayProgress = this.#supervisor.afterExecution(blocked);

      // Figure 5, O-PrePrepare: the O-instance's primary proposes references to the slots that `evidenceFor` admits.
      const proposed = orderPrimary.propose();
      if (proposed !== null) this.#supervisor.onAccepted(proposed);
      else if (!mayProgress && !state.instances.hasNotices) break;
    }
    this.#supervisor.onSettled(touched);
  }

  /** Records what an instance has reported. No message is sent here. */
  #onNotice(notice: Notice): void {
    const { state, sequencer } = this.#parts;
    switch (notice.type) {
      // A D-instance has a valid D-PrePrepare, whose header the optimistic mode can order at once.
      case "disseminating":
        if (state.instances.isCurrent(notice.instance, notice.proposal))
          state.headers.put(notice.instance, notice.proposal);
        break;

      // A D-instance has decided: the batch is disseminated.
      case "disseminated":
        sequencer.onDisseminated(notice.instance, notice.seq, notice.value);
        break;

      // The O-instance has an O-PrePrepare. voting-rules.ts checks its evidence before the instance votes.
      // Deviation: the evidence travels with the proposal, so a backup never waits for a D-instance.
      case "ordering":
        state.log.accept(notice.seq, notice.list);
        break;

      // The O-instance has decided: the references have their place in the global order.
      case "ordered":
        state.log.decide(notice.seq, notice.list);
        sequencer.onOrdered(notice.seq, notice.list);
        break;

      default:
        break;
    }
  }
}

/**
 * Figure 5, O-PrePrepare: the evidence with which a slot of a D-instance may be ordered now; null if the slot must wait
 * (dqbft.md 4.2).
 */
export function evidenceFor(
  instance: ReplicaId,
  seq: SequenceNumber,
  disseminators: Disseminators,
  { ordering, optimisticMax }: OrderQueueLimits,
): Evidence | null {
  const agreement = disseminators.instances[instance];
  const header = disseminators.header(instance, seq);

  // Case (i), optimistic mode: the D-PrePrepare suffices. A slot does not get this mode if it is on probation after a
  // view change, if it is far beyond the D-instance's decisions, or if the D-instance is slow.
  const isOptimistic =
    ordering === "optimistic" &&
    header &&
    !isPessimistic(header) &&
    seq - (agreement?.decided ?? 0) <= optimisticMax &&
    !disseminators.isSlow(instance, seq);
  if (isOptimistic) return { instance, message: header };

  // Case (ii), pessimistic mode: the batch must be disseminated, which its commit certificate proves.
  return agreement?.certificate(seq) ?? null;
}
