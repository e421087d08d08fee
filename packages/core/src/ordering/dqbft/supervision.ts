import type { Standing } from "../../agreement/agreement.ts";
import type { Configuration } from "../../kernel/configurations.ts";
import type { InstanceId, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { Anchor } from "../../wire/peers/anchor.ts";
import type { Proposal } from "../../wire/peers/messages.ts";
import type { Value } from "../../wire/value.ts";
import type { OrdererContext } from "../orderer.ts";
import type { Components } from "./components.ts";
import type { FailureHandling } from "./failure-handling.ts";
import type { Notice } from "./instances.ts";
import type { Supervisor } from "./normal-case.ts";
import type { OrderList, Reference } from "./order-value.ts";
import type { DqbftState } from "./state.ts";

/**
 * Tells the parts that handle failures, delays and view changes what the normal case has done, and what the instances
 * report. None of those parts calls this class.
 */
export class Supervision implements Supervisor {
  readonly #context: OrdererContext;
  readonly #n: number;
  readonly #state: DqbftState;
  readonly #failures: FailureHandling;
  readonly #delays: Components["delays"];
  /** D-instances whose current view belongs to a substitute. */
  readonly #substitutedInstances = new Set<ReplicaId>();
  /** The newest configuration that the instances were told of. */
  #configuration: Configuration = 0;

  constructor(context: OrdererContext, components: Components) {
    this.#context = context;
    this.#n = context.faults.n;
    this.#state = components.state;
    this.#failures = components.failures;
    this.#delays = components.delays;
  }

  /** The coordinators whose instance a substitute leads, in ascending order. They propose no new commands. */
  get away(): readonly ReplicaId[] {
    return [...this.#substitutedInstances].sort((a, b) => a - b);
  }

  onCannotPropose(): void {
    this.#failures.detector.onNeeded(this.#context.self);
  }

  afterExecution(blocked: Reference | null): boolean {
    const hasNewConfiguration = this.#applyReadmissions();
    if (blocked !== null) this.#onBlocked(blocked);
    this.#failures.gapFilling.run();
    return hasNewConfiguration;
  }

  onSettled(touched: InstanceId | null): void {
    for (const instance of this.#state.log.takeMoved()) this.#failures.detector.onProgress(instance);
    if (touched !== null) this.#failures.detector.onProgress(touched);
  }

  #onBlocked(reference: Reference): void {
    this.#pullUpTo(reference.instance, reference.seq);
    this.#delays.onBlocked(reference);
  }

  #noteProgress(instance: InstanceId): void {
    this.#state.progress.note(instance, this.#state.instances.of(instance));
  }

  /**
   * Tells each instance separately that a readmission has executed (dqbft.md H13). Returns whether the
   * instances were told.
   */
  #applyReadmissions(): boolean {
    const { executed } = this.#context.members;
    if (executed <= this.#configuration) return false;
    this.#configuration = executed;
    for (const agreement of this.#state.instances.all) agreement.onReadmission();
    return true;
  }

  /** Updates the progress and the stopwatches of all instances, after an event that may have affected each. */
  reviewAll(): void {
    for (let instance = 0; instance <= this.#n; instance += 1) {
      this.#noteProgress(instance);
      this.#failures.detector.updateStopwatches(instance);
    }
  }

  /** Raises an instance's low watermark to `low`, and discards the records of the slots up to `low`. */
  advance(instance: InstanceId, low: SequenceNumber, anchor: Anchor): void {
    this.#state.instances.of(instance).advance(low, anchor);
    if (instance === this.#state.instances.orderInstance) return;
    this.#state.headers.advance(instance, low);
    this.#delays.execution.onDecided(instance, low, true);
  }

  onAnchor(anchor: Anchor): void {
    this.#failures.reinstatement.onStable(anchor.seq);
    this.#failures.gapFilling.onAnchor(anchor);
  }

  onNotice(notice: Notice, touched: InstanceId | null): void {
    switch (notice.type) {
      case "disseminating":
        return this.#onDisseminating(notice.instance, notice.proposal);
      case "disseminated":
        return this.#onDisseminated(notice.instance, notice.seq, notice.value, touched);
      case "judged":
        return this.#failures.evidenceReview.onJudged(notice.evidence);
      case "ordering":
        if (notice.seq > this.#state.log.decided) this.#delays.order.decision.begin(notice.seq, 0);
        return this.onAccepted(notice.list);
      case "ordered":
        return this.#onOrdered(notice.seq, notice.list);
      case "contradicted":
        return this.#failures.detector.convict(notice.proof);
      case "entered":
        return this.#onEntered(notice.instance, notice.standing);
      case "left":
        return this.#onLeft(notice.instance);
    }
  }

  #onDisseminating(instance: ReplicaId, proposal: Proposal): void {
    if (!this.#state.instances.isCurrent(instance, proposal)) return;
    this.#context.observer?.onStage("proposed", instance, proposal.seq);
    this.#delays.decisionTimes?.onHeader(instance, proposal.seq);
    this.#failures.relays.onSlot();
  }

  #onDisseminated(instance: ReplicaId, seq: SequenceNumber, value: Value, touched: InstanceId | null): void {
    this.#context.observer?.onStage("disseminated", instance, seq);
    this.#failures.relays.onSlot();
    this.#delays.onDisseminated(instance, seq, value.bytes.length);
    if (instance === this.#context.self) {
      this.#context.superior.disseminated?.(value);
      const overwritten = this.#state.submissions.decided(seq, value);
      if (overwritten !== null) this.#context.superior.dropped(overwritten);
    }
    this.#noteProgress(instance);
    if (instance !== touched) this.#failures.detector.onProgress(instance);
  }

  #onOrdered(seq: SequenceNumber, list: OrderList): void {
    const { observer } = this.#context;
    this.#noteProgress(this.#state.instances.orderInstance);
    this.#failures.gapFilling.onOrdered();
    this.#delays.onOrdered(seq);
    this.onAccepted(list);
    for (const entry of list.entries) {
      if (entry.type === "reference" && entry.instance < this.#n) {
        observer?.onStage("ordered", entry.instance, entry.seq);
        this.#pullUpTo(entry.instance, this.#state.log.owed(entry.instance));
      }
    }
  }

  onAccepted(list: OrderList): void {
    this.#state.assignments.onAccepted(list);
    this.#failures.detector.onOrdering();
    this.#delays.onAccepted(list);
  }

  /** Pulls the slots of a D-instance up to an ordered slot that this replica has not seen. */
  #pullUpTo(instance: ReplicaId, seq: SequenceNumber): void {
    const agreement = this.#state.instances.of(instance);
    if (agreement.known < seq) agreement.pursue(seq);
  }

  #onEntered(instance: InstanceId, standing: Standing): void {
    if (instance === this.#state.instances.orderInstance) this.#onOrderEntered();
    else this.#onDisseminatorMoved(instance);
    this.#noteProgress(instance);
    this.#failures.evidenceReview.onEntered(instance);
    this.#failures.detector.onEntered(instance);
    const { self, superior } = this.#context;
    if (instance === self) {
      for (const value of this.#state.submissions.dropAbove(standing.maximum)) superior.dropped(value);
    }
    superior.moved();
  }

  // Handles a new O-view (dqbft.md 6). The O-log is rebuilt from the NewView's proposals.
  #onOrderEntered(): void {
    this.#state.log.reopen();
    this.#delays.order.onOrderView();
    this.#state.assignments.reopen(this.#state.log.pending);
    this.#failures.relays.onSlot();
  }

  #onLeft(instance: InstanceId): void {
    if (instance !== this.#state.instances.orderInstance) this.#onDisseminatorMoved(instance);
    this.#failures.detector.updateStopwatches(instance);
  }

  /**
   * Called when a D-instance leaves or enters a view. Discards its headers and records whether a substitute
   * leads it.
   */
  #onDisseminatorMoved(instance: ReplicaId): void {
    this.#state.headers.clear(instance);
    this.#failures.relays.onLeft(instance);
    this.#failures.gapFilling.onView(instance);
    this.#failures.reinstatement.onView(instance);
    if (this.#state.instances.of(instance).view % this.#n === 0) this.#substitutedInstances.delete(instance);
    else this.#substitutedInstances.add(instance);
  }
}
