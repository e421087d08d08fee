import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import type { Digest, InstanceId, ReplicaId, SequenceNumber, TimerId, View } from "../../kernel/ids.ts";
import { violated } from "../../kernel/invariant.ts";
import { proposalWindowOf } from "../../kernel/slot-ring.ts";
import { requestsOf } from "../../wire/batch.ts";
import type { Check } from "../../wire/check.ts";
import type { Contradiction } from "../../wire/contradiction.ts";
import type { Proposal } from "../../wire/messages.ts";
import type { Request } from "../../wire/request.ts";
import type { Complaint } from "../../wire/suspicion.ts";
import type { Value } from "../../wire/value.ts";
import type { OrdererContext } from "../orderer.ts";
import { Blame } from "../suspicion/blame.ts";
import { Duty, type Key } from "../suspicion/stopwatches.ts";
import type { Watch, WatchAccount } from "../suspicion/watch.ts";
import { AssignmentRelay } from "./assignment-relay.ts";
import type { Assignments } from "./assignments.ts";
import { Expectations } from "./expectations.ts";
import type { GapFilling } from "./gap-filling.ts";
import type { Headers } from "./headers.ts";
import type { InstanceTable } from "./instances.ts";
import type { OrderLog } from "./order-log.ts";

/**
 * The O-primary may propose this many slots without a reference to a disseminated slot before it is overdue
 * (`F_O` in dqbft.md 11). After half as many, it is sent the slot's certificate.
 */
const ORDER_SLOTS_MAX = 64;
/**
 * A coordinator may fill this many windows of slots without proposing an awaited client request. After that
 * the request is overdue (`F_D` in dqbft.md 11).
 */
const CENSORSHIP_WINDOWS_MAX = 4;

export interface FailureDetectorOptions {
  readonly context: OrdererContext;
  readonly instances: InstanceTable;
  readonly log: OrderLog;
  readonly assignments: Assignments;
  readonly gapFilling: GapFilling;
  readonly headers: Headers;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly timer: TimerId;
}

/**
 * Times the duties of the primaries of all instances, following the table in dqbft.md 8. The primary of a
 * dissemination instance (D-instance) must propose clients' requests and get its slots decided. The primary
 * of the ordering instance (the O-primary) must order decided slots and reassignment requests. A timeout
 * leads to a complaint about that primary.
 */
export class FailureDetector {
  readonly assignmentRelay: AssignmentRelay;
  readonly #options: FailureDetectorOptions;
  readonly #blame: Blame;
  readonly #watches: readonly Watch[];
  readonly #expectations: Expectations;
  /**
   * By D-instance: the decided slot that waits to be ordered, and (`#unfilledSlots`) the ordered slot that
   * waits to be decided; 0 if there is none.
   */
  readonly #unorderedSlots: SequenceNumber[];
  readonly #unfilledSlots: SequenceNumber[];
  /** Instances whose window is full. Their primaries cannot propose, so the wait for proposals is paused. */
  readonly #fullWindows = new Set<InstanceId>();
  /** Instances whose stopwatches do not reflect their latest progress yet. See {@link onProgress}. */
  readonly #outdated = new Set<InstanceId>();

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
    const { context, port, jobs, timer, instances } = options;
    const { self, faults, parameters, superior } = context;
    const behind = (): boolean => superior.behind;
    const { unheard, transit } = context;
    this.#blame = new Blame({ self, faults, port, jobs, timer, parameters, behind, unheard, transit });
    this.#watches = instances.all.map((agreement, instance) => {
      const period =
        instance < faults.n ? parameters.disseminationWindow : Math.max(1, parameters.checkpointPeriod);
      const help = (duty: Duty, key: Key): void => this.#onHalfTimeout(instance, duty, key);
      const isOrder = instance === instances.orderInstance;
      return this.#blame.watch({ instance, agreement, period, help, isUrgent: isOrder, mayRest: !isOrder });
    });
    this.assignmentRelay = new AssignmentRelay(options, this.#watch(instances.orderInstance));
    this.#expectations = new Expectations(faults.n);
    this.#unorderedSlots = instances.all.map(() => 0);
    this.#unfilledSlots = new Array<SequenceNumber>(faults.n).fill(0);
  }

  checks(complaint: Complaint): readonly Check[] | null {
    return this.#blame.checks(complaint);
  }

  onComplaint(complaint: Complaint): void {
    this.#updateOutdated();
    this.#blame.receive(complaint);
  }

  /** Handles proof that a primary has signed two proposals for one slot, which ends the primary's view. */
  convict(proof: Contradiction): void {
    this.#updateOutdated();
    this.#blame.convict(proof);
  }

  onLinkDown(peer: ReplicaId): void {
    this.#updateOutdated();
    this.#blame.onLinkDown(peer);
  }

  /** Called at each tick of the timer that drives the stopwatches of all instances. */
  onTimer(): void {
    this.#updateOutdated();
    this.assignmentRelay.tick();
    this.#blame.onTimer();
  }

  /** The statistics of the instance's watch, for status reports. */
  account(instance: InstanceId): WatchAccount {
    return this.#watch(instance).account;
  }

  /** Records that the primary of this view of an instance has violated the protocol. */
  accuse(instance: InstanceId, view: View): void {
    this.#watch(instance).accuse(view);
  }

  /** Complains about the O-primary, because it orders far more slowly than the D-instances decide. */
  complainOfSlowOrder(): void {
    this.#watch(this.#options.instances.orderInstance).complainOnce();
  }

  /**
   * Complains about the primary of a D-instance whose ordered slots block execution. If that replica is also
   * the O-primary, it has ordered those slots too early.
   */
  complainOfBlocking(instance: ReplicaId): void {
    const { instances, context } = this.#options;
    if (instance === context.self || !this.#isLedByCoordinator(instance)) return;
    this.#watch(instance).complainOnce();
    if (instance === instances.order.primary) this.complainOfSlowOrder();
  }

  /** Whether the O-primary must wait for a stable checkpoint before it proposes again. */
  get isOrderWindowFull(): boolean {
    this.#updateOrderPause();
    return this.#fullWindows.has(this.#options.instances.orderInstance);
  }

  /** Resets the timeouts of a D-instance that returns to its original primary. */
  reinstated(instance: ReplicaId): void {
    this.#watch(instance).reinstated();
  }

  // Starts timing a request (dqbft.md 8, first row), but only in a view of the coordinator, as a substitute
  // proposes no commands (H25). `executed` is the last executed slot of the coordinator's D-instance.
  expect(request: Request, coordinator: ReplicaId, executed: SequenceNumber): void {
    const before = this.#expectations.expect(request, coordinator);
    if (before !== null) this.#watch(before).stop(Duty.Proposal, request.client);
    if (!this.#isLedByCoordinator(coordinator)) return;
    if (!this.#isProposed(coordinator, request, executed)) this.#expectFrom(coordinator, request.client);
  }

  /** Stops timing a client's request, which no longer needs to be proposed. */
  served(client: Digest, timestamp: number): void {
    const coordinator = this.#expectations.served(client, timestamp);
    if (coordinator !== null) this.#watch(coordinator).stop(Duty.Proposal, client);
  }

  /**
   * Called when a D-instance accepts a proposal. Stops timing the awaited requests that the batch contains.
   */
  onDisseminating(instance: ReplicaId, { value }: Proposal): void {
    if (value === null || !this.#expectations.hasAnyFor(instance)) return;
    const watch = this.#watch(instance);
    watch.count(Duty.Proposal);
    for (const request of requestsOf(value, this.#options.context.hash)) {
      if (this.#expectations.isMet(instance, request)) watch.stop(Duty.Proposal, request.client);
    }
  }

  /**
   * Called after a batch has executed. Requests of its clients that are still expected, and are not in a
   * later proposal, are timed again.
   */
  onExecuted(coordinator: ReplicaId, value: Value, executed: SequenceNumber): void {
    if (!this.#expectations.hasAnyFor(coordinator) || !this.#isLedByCoordinator(coordinator)) return;
    for (const { client } of requestsOf(value, this.#options.context.hash)) {
      const timestamp = this.#expectations.expected(coordinator, client);
      if (timestamp === 0 || this.#isProposed(coordinator, { client, timestamp }, executed)) continue;
      this.#expectFrom(coordinator, client);
    }
  }

  /** Called when an O-value is accepted or decided. */
  onOrdering(): void {
    const watch = this.#watch(this.#options.instances.orderInstance);
    watch.count(Duty.Order);
    watch.count(Duty.Assign);
    this.assignmentRelay.update();
  }

  /** Restarts the waits of an instance that has entered a view. */
  onEntered(instance: InstanceId): void {
    const { instances } = this.#options;
    const watch = this.#watch(instance);
    watch.follow();
    if (instance === instances.orderInstance) return this.assignmentRelay.onEntered();
    watch.stopAll(Duty.Proposal);
    if (!this.#isLedByCoordinator(instance)) return;
    for (const client of this.#expectations.of(instance)) this.#expectFrom(instance, client);
  }

  /**
   * Called after an event of an instance, or an O-slot that refers to it. Stopwatches advance only at ticks,
   * and most waits end between two ticks. So while a tick is coming, the stopwatches are updated once, before
   * that tick. A wait for the O-primary also counts slots, and is therefore updated at once. So is a wait for
   * a coordinator that is down.
   */
  onProgress(instance: InstanceId): void {
    const mayWait = this.#unorderedSlots[instance] === 0 && !this.#options.context.unheard.has(instance);
    if (this.#blame.isTicking && mayWait) this.#outdated.add(instance);
    else this.updateStopwatches(instance);
  }

  #updateOutdated(): void {
    for (const instance of this.#outdated) this.updateStopwatches(instance);
    this.#outdated.clear();
  }

  /** Updates an instance's stopwatches at once. */
  updateStopwatches(instance: InstanceId): void {
    this.#watch(instance).follow();
    const { context, instances } = this.#options;
    if (instance === instances.orderInstance) return this.#updateOrderPause();
    const { known, low } = instances.of(instance);
    const isFull = known >= low + proposalWindowOf(context.parameters.disseminationWindow);
    this.#pauseWhileWindowIsFull(instance, [Duty.Proposal], isFull);
    this.#updateOrderStopwatches(instance);
  }

  /** Updates the stopwatches that compare a D-instance with the order. */
  #updateOrderStopwatches(instance: ReplicaId): void {
    const { context, log, instances } = this.#options;
    const due = this.#unorderedSlots[instance] ?? 0;
    if (due > 0 && due !== log.next(instance)) this.awaitOrder(instance);
    const agreement = instances.of(instance);
    const { decided } = agreement;
    const isOwed =
      decided < log.owed(instance) && decided < agreement.low + context.parameters.disseminationWindow;
    this.#awaitFill(instance, isOwed ? decided + 1 : 0);
  }

  #updateOrderPause(): void {
    const { context, log, instances } = this.#options;
    const { low } = instances.order;
    this.#pauseWhileWindowIsFull(
      instances.orderInstance,
      [Duty.Order, Duty.Assign],
      log.accepted >= low + proposalWindowOf(context.parameters.orderWindow),
    );
  }

  #pauseWhileWindowIsFull(instance: InstanceId, duties: readonly Duty[], full: boolean): void {
    if (full === this.#fullWindows.has(instance)) return;
    if (full) {
      this.#fullWindows.add(instance);
      for (const duty of duties) this.#watch(instance).pause(duty);
    } else {
      this.#fullWindows.delete(instance);
      for (const duty of duties) this.#watch(instance).resume(duty);
    }
  }

  /**
   * Starts timing the O-primary for a slot that has been decided but not ordered for some time. This replica
   * must hold the slot's certificate, so that it can give the O-primary all that is needed (dqbft.md H30).
   * Timing does not start at the decision itself, because in protocols with MACs the certificate first has to
   * be fetched.
   */
  awaitOrder(instance: ReplicaId): void {
    const { log, instances, context } = this.#options;
    const next = log.next(instance);
    const agreement = instances.of(instance);
    const due = agreement.hasDecided(next) && agreement.certificate(next) !== null ? next : 0;
    if (due === this.#unorderedSlots[instance]) return;
    const watch = this.#watch(instances.orderInstance);
    watch.stop(Duty.Order, instance);
    this.#unorderedSlots[instance] = due;
    if (due === 0) return;
    const { referencesPerInstanceMax, orderEntriesMax } = context.parameters;
    const { n } = context.faults;
    const turn = Math.ceil(((n + 1) * referencesPerInstanceMax) / orderEntriesMax);
    watch.start(Duty.Order, instance, ORDER_SLOTS_MAX + turn);
  }

  #awaitFill(instance: ReplicaId, slot: SequenceNumber): void {
    if (slot === this.#unfilledSlots[instance]) return;
    const watch = this.#watch(instance);
    watch.stop(Duty.Fill, this.#unfilledSlots[instance]);
    this.#unfilledSlots[instance] = slot;
    if (slot > 0) watch.start(Duty.Fill, slot);
  }

  /** Whether a batch above this slot contains the request, or a later one of its client. */
  #isProposed(
    coordinator: ReplicaId,
    { client, timestamp }: Pick<Request, "client" | "timestamp">,
    above: SequenceNumber,
  ): boolean {
    const { headers, context } = this.#options;
    return headers.some(coordinator, above, (value) =>
      requestsOf(value, context.hash).some(
        (proposed) => proposed.client === client && proposed.timestamp >= timestamp,
      ),
    );
  }

  #expectFrom(coordinator: ReplicaId, client: Digest): void {
    const { disseminationWindow } = this.#options.context.parameters;
    this.#watch(coordinator).start(Duty.Proposal, client, CENSORSHIP_WINDOWS_MAX * disseminationWindow);
  }

  /** Called at half of a timeout: sends the primary the data that it may lack, before it is blamed. */
  #onHalfTimeout(instance: InstanceId, duty: Duty, key: Key): void {
    const { context, gapFilling, instances, log } = this.#options;
    if (duty === Duty.Proposal) {
      if (!context.superior.forward(String(key))) this.#watch(instance).stop(duty, key);
      return;
    }
    if (duty === Duty.Fill) return gapFilling.ask(instance);
    if (duty === Duty.Assign) return this.assignmentRelay.onLate();
    const { primary } = instances.order;
    if (duty !== Duty.Order || primary === context.self) return;
    const home = Number(key);
    const evidence = instances.of(home).certificate(log.next(home));
    if (evidence !== null) instances.port(home).send(primary, evidence.message);
  }

  #isLedByCoordinator(instance: ReplicaId): boolean {
    return this.#options.instances.of(instance).view % this.#options.context.faults.n === 0;
  }

  #watch(instance: InstanceId): Watch {
    return this.#watches[instance] ?? violated("the instance must exist in this cluster");
  }
}
