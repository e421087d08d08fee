import type { Standing } from "../../agreement/agreement.ts";
import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import type { Configuration } from "../../kernel/configurations.ts";
import type { InstanceId, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import type { Anchor } from "../../wire/anchor.ts";
import { HeaderRelay } from "../../wire/composition.ts";
import type { AssignRequest, Proposal } from "../../wire/messages.ts";
import type { Value } from "../../wire/value.ts";
import type { OrdererContext } from "../orderer.ts";
import { relayFanout } from "../passing-on.ts";
import { Assignments } from "./assignments.ts";
import { Authenticator, type DqbftRecipe } from "./authenticator.ts";
import { EvidenceReview } from "./evidence-review.ts";
import { FailureDetector } from "./failure-detector.ts";
import { GapFilling } from "./gap-filling.ts";
import { Headers } from "./headers.ts";
import { InstanceProgress } from "./instance-progress.ts";
import { Instances, type Notice } from "./instances.ts";
import { LagDetector } from "./lag-detector.ts";
import { OrderLog } from "./order-log.ts";
import { OrderPace } from "./order-pace.ts";
import { OrderPrimary } from "./order-primary.ts";
import type { OrderLimits, OrderList } from "./order-value.ts";
import { Reinstatement } from "./reinstatement.ts";
import { Relays } from "./relays.ts";
import { Sequencer } from "./sequencer.ts";
import { SlowCoordinators } from "./slow-coordinators.ts";
import { Submissions } from "./submissions.ts";

/** The composition's own timers. */
export const Timer: Readonly<
  Record<"OrderBatch" | "Blame" | "Relay" | "Grace" | "Rejoin" | "Pace" | "Grant" | "Deadline", TimerId>
> = {
  OrderBatch: 1,
  Blame: 2,
  Relay: 3,
  Grace: 4,
  Rejoin: 5,
  Pace: 6,
  /** Base id of the reinstatement back-off timers: the timer for replica j is this id plus j. */
  Grant: 16,
  /** Base id of the decision deadline timers: the timer for D-instance j is this id plus j. */
  Deadline: 32_768,
};

/** A slot is late, and its header is relayed, after the suspicion delay divided by this number. */
const RELAYS_PER_SUSPICION = 4;

export interface ComponentsOptions {
  readonly recipe: DqbftRecipe;
  readonly context: OrdererContext;
  readonly port: Port;
  readonly rootPort: Port;
  readonly jobs: Jobs;
}

/**
 * Creates the parts of DQBFT and routes the instances' notices between them. An accepted D-proposal goes to
 * `Headers`, from which `OrderPrimary` proposes references. Accepted and decided O-values go to `OrderLog`.
 * Decided O-values and batches go to `Sequencer`, which executes them. `FailureDetector` times each stage.
 */
export class Components {
  readonly instances: Instances;
  readonly authenticator: Authenticator;
  readonly sequencer: Sequencer;
  readonly log: OrderLog;
  readonly orderPrimary: OrderPrimary;
  readonly detector: FailureDetector;
  readonly orderPace: OrderPace;
  /** Null where a coordinator's slots are decided without a further message of the coordinator. */
  readonly slowCoordinators: SlowCoordinators | null;
  readonly gapFilling: GapFilling;
  readonly relays: Relays;
  readonly evidenceReview: EvidenceReview;
  readonly reinstatement: Reinstatement;
  readonly assignments: Assignments = new Assignments();
  readonly submissions: Submissions = new Submissions();
  readonly progress: InstanceProgress;
  readonly #options: ComponentsOptions;
  readonly #n: number;
  readonly #headers: Headers;
  readonly #lagDetector: LagDetector;
  /** D-instances whose current view belongs to a substitute. */
  readonly #away = new Set<ReplicaId>();
  #stable: SequenceNumber = 0;
  /** The configuration that the instances were told of. */
  #configuration: Configuration = 0;

  constructor(options: ComponentsOptions) {
    this.#options = options;
    const { recipe, context, port, rootPort, jobs } = options;
    const { self, faults, parameters, hash } = context;
    const { n } = faults;
    this.#n = n;
    const limits = limitsOf(context);
    this.#headers = new Headers(n);
    this.#lagDetector = new LagDetector(n);
    this.progress = new InstanceProgress(n + 1);
    this.log = new OrderLog(limits);
    this.authenticator = new Authenticator(recipe, context);
    this.instances = this.#createInstances(limits);
    this.sequencer = this.#createSequencer(limits);
    const { instances, log, assignments } = this;
    const headers = this.#headers;
    // Spread last: an object that begins with a spread gets a shape of its own, and every access to it is slow.
    const common = { context, self, n, faults, hash, port, jobs, instances, log, headers, assignments };
    this.orderPrimary = new OrderPrimary({
      isSlow: (j) => this.#isSlow(j),
      timer: Timer.OrderBatch,
      ...common,
    });
    this.slowCoordinators = createSlowCoordinators(options, instances, log);
    this.orderPace = this.#createOrderPace();
    this.gapFilling = new GapFilling({ rootPort, window: parameters.disseminationWindow, ...common });
    const { sequencer, gapFilling } = this;
    this.detector = new FailureDetector({ sequencer, gapFilling, timer: Timer.Blame, ...common });
    this.relays = new Relays({
      timer: Timer.Relay,
      delay: Math.ceil(parameters.suspicionDelay / RELAYS_PER_SUSPICION),
      fanout: relayFanout(n),
      answersPulls: this.authenticator.answersPulls,
      unordered: (instance) => this.detector.awaitOrder(instance),
      ...common,
    });
    this.evidenceReview = new EvidenceReview({
      timer: Timer.Grace,
      delay: parameters.graceDelay,
      show: (instance) => this.#show(instance),
      accuse: (instance, view) => this.detector.accuse(instance, view),
      ...common,
    });
    this.reinstatement = new Reinstatement({
      rejoinTimer: Timer.Rejoin,
      grantTimer: Timer.Grant,
      delay: parameters.reinstatementDelay,
      executed: () => this.sequencer.executed,
      stable: () => this.#stable,
      members: context.members,
      granted: (instance) => this.detector.reinstated(instance),
      ...common,
    });
  }

  /** Coordinators that serve no new commands. */
  get away(): readonly ReplicaId[] {
    return [...this.#away].sort((a, b) => a - b);
  }

  /**
   * Processes the instances' notices until no more progress is possible. Must not run inside a call of an
   * instance. `touched` is the instance that handled the event, if any.
   */
  settle(touched: InstanceId | null): void {
    for (;;) {
      const notices = this.instances.takeNotices();
      for (const notice of notices) this.#onNotice(notice);
      const blocked = this.sequencer.run();
      const moved = this.#reconfigure();
      if (blocked !== null) this.#pursue(blocked.instance, blocked.seq);
      this.gapFilling.run();
      const proposed = this.orderPrimary.propose();
      if (proposed !== null) this.#onAccepted(proposed);
      if (proposed === null && notices.length === 0 && !moved) break;
    }
    for (const instance of this.log.takeMoved()) this.detector.look(instance);
    if (touched !== null) this.#look(touched);
  }

  #look(instance: InstanceId): void {
    this.progress.note(instance, this.instances.of(instance));
    this.detector.look(instance);
  }

  /**
   * Reconfigures each instance separately after an admission has executed (dqbft.md H13). Returns whether it
   * did.
   */
  #reconfigure(): boolean {
    const { executed } = this.#options.context.members;
    if (executed <= this.#configuration) return false;
    this.#configuration = executed;
    for (const agreement of this.instances.all) agreement.reconfigure();
    return true;
  }

  /** Like {@link settle}, after an event that may have affected every instance. */
  settleAll(): void {
    this.settle(null);
    for (let instance = 0; instance <= this.#n; instance += 1) this.#look(instance);
  }

  /** The low watermark of an instance moves. */
  advance(instance: InstanceId, low: SequenceNumber, anchor: Anchor): void {
    this.instances.of(instance).advance(low, anchor);
    if (instance === this.instances.orderInstance) return this.orderPace.onOrdered(this.log);
    this.#headers.advance(instance, low);
    this.slowCoordinators?.onProgress(instance);
    this.#lagDetector.forget(instance, low);
  }

  onAnchor(anchor: Anchor): void {
    this.#stable = Math.max(this.#stable, anchor.seq);
    this.gapFilling.onAnchor(anchor);
  }

  #onNotice(notice: Notice): void {
    switch (notice.type) {
      case "disseminating":
        return this.#onDisseminating(notice.instance, notice.proposal);
      case "disseminated":
        return this.#onDisseminated(notice.instance, notice.seq, notice.value);
      case "judged":
        return this.evidenceReview.onJudged(notice.evidence);
      case "ordering":
        this.log.accept(notice.seq, notice.list);
        return this.#onAccepted(notice.list);
      case "ordered":
        return this.#onOrdered(notice.seq, notice.list);
      case "contradicted":
        return this.detector.convict(notice.proof);
      case "entered":
        return this.#onEntered(notice.instance, notice.standing);
      case "left":
        return this.#onLeft(notice.instance);
    }
  }

  #onDisseminating(instance: ReplicaId, proposal: Proposal): void {
    const { view, active } = this.instances.of(instance);
    if (!active || proposal.view !== view) return;
    this.#options.context.observer?.onStage("proposed", instance, proposal.seq);
    this.#headers.put(instance, proposal);
    this.#lagDetector.onHeader(instance, proposal.seq);
    this.slowCoordinators?.onProgress(instance);
    if (this.#isPaceSample(instance, proposal)) this.orderPace.onHeader(instance, proposal.seq);
    this.detector.onDisseminating(instance, proposal);
    this.relays.onSlot();
  }

  /** The slots of a slow O-primary's own D-instance are decided slowly too, so they show no difference. */
  #isPaceSample(instance: ReplicaId, { seq }: Proposal): boolean {
    const { primary, active } = this.instances.order;
    const agreement = this.instances.of(instance);
    if (!active || primary === this.#options.context.self || primary === agreement.primary) return false;
    return seq > this.log.owed(instance) && !agreement.hasDecided(seq);
  }

  #isSlow(instance: ReplicaId): boolean {
    return this.#lagDetector.isSlow(instance) || this.slowCoordinators?.isSlow(instance) === true;
  }

  #onDisseminated(instance: ReplicaId, seq: SequenceNumber, value: Value): void {
    this.#options.context.observer?.onStage("disseminated", instance, seq);
    this.#lagDetector.onDecided(instance, seq);
    this.slowCoordinators?.onProgress(instance);
    this.orderPace.onDecided(instance, seq);
    this.relays.onSlot();
    this.sequencer.onDisseminated(instance, seq, value);
    if (instance === this.#options.context.self) {
      const overwritten = this.submissions.decided(seq, value);
      if (overwritten !== null) this.#options.context.superior.dropped(overwritten);
    }
    this.detector.look(instance);
  }

  #onOrdered(seq: SequenceNumber, list: OrderList): void {
    const { observer } = this.#options.context;
    this.log.decide(seq, list);
    this.orderPace.onOrdered(this.log);
    this.sequencer.onOrdered(seq, list);
    this.#onAccepted(list);
    for (const entry of list.entries) {
      if (entry.type === "reference" && entry.instance < this.#n) {
        observer?.onStage("ordered", entry.instance, entry.seq);
        this.#pursue(entry.instance, this.log.owed(entry.instance));
      }
    }
  }

  #onAccepted(list: OrderList): void {
    this.detector.onOrdering(this.assignments.onAccepted(list));
  }

  /** Pulls the slots of a D-instance up to an ordered slot that this replica has not seen. */
  #pursue(instance: ReplicaId, seq: SequenceNumber): void {
    const agreement = this.instances.of(instance);
    if (agreement.known < seq) agreement.pursue(seq);
  }

  #onEntered(instance: InstanceId, standing: Standing): void {
    if (instance === this.instances.orderInstance) this.#onOrderEntered();
    else this.#onDisseminatorMoved(instance);
    this.evidenceReview.onEntered(instance);
    this.detector.onEntered(instance);
    const { self, superior } = this.#options.context;
    if (instance === self) {
      for (const value of this.submissions.dropAbove(standing.maximum)) superior.dropped(value);
    }
    superior.moved();
  }

  // Handles a new O-view (dqbft.md 6). The O-log is rebuilt from the NewView's proposals, and every replica
  // sends the new O-primary its assignments that are not proposed.
  #onOrderEntered(): void {
    this.log.reopen();
    this.orderPace.onOrderView();
    this.assignments.reopen(this.log.pending);
    this.relays.onSlot();
    const { context, port } = this.#options;
    const { primary } = this.instances.order;
    if (primary === context.self) return;
    const reassignments: readonly AssignRequest[] = this.assignments.unproposed;
    for (const reassignment of reassignments.slice(0, context.parameters.assignmentsMax))
      port.send(primary, reassignment);
  }

  #onLeft(instance: InstanceId): void {
    if (instance !== this.instances.orderInstance) this.#onDisseminatorMoved(instance);
    this.detector.look(instance);
  }

  /**
   * Called when a D-instance leaves or enters a view. Discards its headers and records whether a substitute
   * leads it.
   */
  #onDisseminatorMoved(instance: ReplicaId): void {
    this.#headers.clear(instance);
    this.#lagDetector.forget(instance);
    this.slowCoordinators?.onView(instance);
    this.orderPace.onDisseminatorView(instance);
    this.relays.onLeft(instance);
    this.gapFilling.onView(instance);
    this.reinstatement.onView(instance);
    if (this.instances.of(instance).view % this.#n === 0) this.#away.delete(instance);
    else this.#away.add(instance);
  }

  /**
   * Sends the O-primary a header of the D-instance's current view. The header proves that the view exists, so
   * the O-primary can fetch its NewView.
   */
  #show(instance: ReplicaId): void {
    const { primary } = this.instances.order;
    const [header] = this.#headers.above(instance, 0);
    if (header === undefined || primary === this.#options.context.self) return;
    this.#options.port.send(primary, new HeaderRelay(instance, header));
  }

  #createInstances(limits: OrderLimits): Instances {
    const { recipe, context } = this.#options;
    return new Instances({
      recipe,
      context,
      limits,
      authenticator: this.authenticator,
      header: ({ instance, seq }) => this.#headers.get(instance, seq),
    });
  }

  #createOrderPace(): OrderPace {
    const { port, context } = this.#options;
    const complain = (): void => this.detector.complainOfSlowOrder();
    return new OrderPace({ port, timer: Timer.Pace, parameters: context.parameters, complain });
  }

  #createSequencer(limits: OrderLimits): Sequencer {
    const { parameters, superior, observer } = this.#options.context;
    const { checkpointPeriod, disseminationWindow } = parameters;
    return new Sequencer({
      limits,
      checkpointPeriod,
      disseminationWindow,
      superior: {
        execute: (delivery) => {
          superior.execute(delivery);
          const { coordinator, value } = delivery;
          const slot = (this.sequencer.cut[coordinator] ?? 0) + 1;
          observer?.onExecuted(coordinator, slot, delivery);
          this.detector.onExecuted(coordinator, value, slot);
        },
        checkpoint: (seq, part) => superior.checkpoint(seq, part),
        isCheckpointDue: () => superior.isCheckpointDue(),
        assign: (request) => {
          superior.assign(request);
          if (this.assignments.settle(request)) this.detector.settleAssignment(request.client);
        },
      },
    });
  }
}

function createSlowCoordinators(
  { recipe, context, port }: ComponentsOptions,
  instances: Instances,
  log: OrderLog,
): SlowCoordinators | null {
  const { self, parameters } = context;
  if (recipe.disseminate.primaryCollects !== true) return null;
  const { pullDelay } = parameters;
  return new SlowCoordinators({ self, port, firstTimer: Timer.Deadline, pullDelay, instances, log });
}

function limitsOf({ parameters, faults }: OrdererContext): OrderLimits {
  const { orderEntriesMax: entriesMax, referencesPerInstanceMax } = parameters;
  return { entriesMax, referencesPerInstanceMax, n: faults.n };
}
