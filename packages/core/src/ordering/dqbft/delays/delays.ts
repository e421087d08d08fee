import type { Port } from "../../../effects/port.ts";
import type { ReplicaId, SequenceNumber } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import type { OrdererContext } from "../../orderer.ts";
import type { FailureDetector } from "../failure-detector.ts";
import { isPessimistic } from "../gate.ts";
import type { OrderList } from "../order-value.ts";
import type { Sequencer } from "../sequencer.ts";
import type { DqbftState } from "../state.ts";
import { Timer } from "../timers.ts";
import { BlockedExecution } from "./blocked-execution.ts";
import { EarlyPulls } from "./early-pulls.ts";
import { areLong } from "./long-batches.ts";
import { OrderDelays } from "./order-delays.ts";

interface DelaysParts {
  readonly context: OrdererContext;
  readonly transit: Transit;
  readonly port: Port;
  readonly state: DqbftState;
  readonly detector: FailureDetector;
  readonly sequencer: Sequencer;
}

/**
 * Connects the parts that add up delays with DQBFT's instances (dqbft.md 8). These parts need the driver's time
 * and its measurements of the links.
 */
export class Delays {
  readonly order: OrderDelays;
  readonly execution: BlockedExecution;
  readonly pulls: EarlyPulls;
  /** The D-instances with a long batch that a further vote may allow the O-primary to order. */
  readonly awaitingVotes: Set<ReplicaId> = new Set();
  readonly #parts: DelaysParts;

  constructor(parts: DelaysParts) {
    this.#parts = parts;
    const { context, transit, port, state, detector } = parts;
    const { self, faults, parameters } = context;
    const { order } = state.instances;
    this.pulls = new EarlyPulls({ ...state, self, transit, n: faults.n, pullDelay: parameters.pullDelay });
    this.order = new OrderDelays({
      ...{ transit, parameters, order },
      hasBacklog: () => context.superior.hasBacklog?.() === true,
      isExcused: () => this.#isOrderExcused(),
      complain: () => detector.complainOfSlowOrder(),
    });
    this.execution = new BlockedExecution({
      ...{ faults, port, transit, parameters, timer: Timer.Blocked },
      areOthersWaiting: (instance) => this.#areOthersWaiting(instance),
      pull: (instance) => this.#pull(instance),
      complain: (instance) => detector.complainOfBlocking(instance),
    });
  }

  /**
   * Whether the O-primary must not order a slot before its decision, because all later entries might wait for
   * that slot.
   */
  mustAwaitDecision(instance: ReplicaId, seq: SequenceNumber): boolean {
    const { context, state, transit } = this.#parts;
    const agreement = state.instances.of(instance);
    if (agreement.hasDecided(seq)) return false;
    const isOwn = instance === context.self;
    if ((isOwn && (transit.isQueueing || transit.isBacklogged)) || this.execution.isBlocking(instance))
      return true;
    let bytes = 0;
    for (let each = agreement.decided + 1; each <= seq; each += 1)
      if (agreement.isHeldByAll?.(each) !== true)
        bytes += isOwn ? state.submissions.bytesOf(each) : state.headers.bytesOf(instance, each);
    const isLong = areLong(bytes, transit);
    if (isLong) this.awaitingVotes.add(instance);
    return isLong;
  }

  onDisseminated(instance: ReplicaId, seq: SequenceNumber, bytes: number): void {
    const { log, headers } = this.#parts.state;
    this.awaitingVotes.delete(instance);
    this.execution.onDecided(instance, seq);
    if (seq < log.next(instance)) return;
    const header = headers.get(instance, seq);
    if (header !== undefined && !isPessimistic(header)) this.order.reference(instance).begin(seq, bytes);
  }

  /** Called when this replica has accepted a proposal of the ordering instance, or learnt of its decision. */
  onAccepted({ entries }: OrderList): void {
    for (const entry of entries) {
      if (entry.type !== "reference" || entry.instance >= this.#parts.context.faults.n) continue;
      const { instance, seq } = entry;
      // A reference that execution will skip ends no wait.
      if (seq >= this.#parts.state.log.next(instance)) continue;
      this.order.reference(instance).endUpTo(seq);
      if (this.execution.isBlocking(instance)) this.#pull(instance);
    }
  }

  #pull(instance: ReplicaId): void {
    if (this.#parts.state.authenticator.answersPulls) this.pulls.pull(instance);
  }

  #isOrderExcused(): boolean {
    const { context, detector, state } = this.#parts;
    const { self, superior } = context;
    return state.instances.order.primary === self || superior.behind || detector.isOrderWindowFull;
  }

  #areOthersWaiting(blocking: ReplicaId): boolean {
    const { context, state, sequencer } = this.#parts;
    if (context.superior.behind) return false;
    const isWaiting = (executed: SequenceNumber, instance: ReplicaId): boolean =>
      instance !== blocking && state.instances.of(instance).decided > executed;
    return state.assignments.hasAny || sequencer.cut.some(isWaiting);
  }
}
