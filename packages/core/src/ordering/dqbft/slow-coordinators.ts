import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, TimerId } from "../../kernel/ids.ts";
import type { Transit } from "../../kernel/transit.ts";
import { Pull } from "../../wire/messages.ts";
import { DecisionDeadlines } from "./decision-deadlines.ts";
import type { InstanceTable } from "./instances.ts";
import type { OrderLog } from "./order-log.ts";

/**
 * The deadline for a decision adapts to the cluster, but is at least the pull delay (the wait before a
 * replica asks for a missing message) divided by this number.
 */
const DEADLINES_PER_PULL = 5;

export interface SlowCoordinatorsOptions {
  readonly self: ReplicaId;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /**
   * The id of the timer for the first dissemination instance (D-instance). D-instance j uses this id plus j.
   */
  readonly firstTimer: TimerId;
  readonly pullDelay: Micros;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  readonly instances: InstanceTable;
  readonly log: OrderLog;
}

/**
 * Keeps a slow coordinator from delaying execution, in protocols whose primary collects the votes. The
 * primary of the ordering instance orders the slots of that coordinator's dissemination instance (D-instance)
 * only when they are decided, and itself collects the votes for the slots that it has already ordered.
 */
export class SlowCoordinators {
  readonly #options: SlowCoordinatorsOptions;
  readonly #deadlines: DecisionDeadlines;

  constructor(options: SlowCoordinatorsOptions) {
    this.#options = options;
    const { port, firstTimer, pullDelay, transit } = options;
    const deadline = Math.ceil(pullDelay / DEADLINES_PER_PULL);
    this.#deadlines = new DecisionDeadlines({ port, firstTimer, deadline, transit });
  }

  isSlow(instance: ReplicaId): boolean {
    return this.#deadlines.isSlow(instance);
  }

  /**
   * Called when a D-instance accepts a proposal, decides a slot or moves its low watermark. On the primary of
   * the ordering instance, ends and starts the timing of a slot.
   */
  onProgress(instance: ReplicaId): void {
    const { self, instances } = this.#options;
    if (instances.order.primary !== self) return;

    const { decided, known, active } = instances.of(instance);
    this.#deadlines.onDecided(instance, decided);
    if (active && known > decided) this.#deadlines.start(instance, known);
  }

  /** Called when a D-instance leaves or enters a view. Abandons the timing of its slot. */
  onView(instance: ReplicaId): void {
    this.#deadlines.cancel(instance);
  }

  /**
   * Handles a missed deadline. If the D-instance is slow, broadcasts a Pull for its ordered but undecided
   * slots. Peers answer with their votes, and this replica then builds the certificates in the coordinator's
   * place.
   */
  onTimer(timer: TimerId): void {
    const { self, firstTimer, instances, log } = this.#options;
    const instance = timer - firstTimer;
    if (instances.order.primary !== self) return this.#deadlines.cancel(instance);

    if (!this.#deadlines.onTimer(instance)) return;
    // The peers cannot vote for a batch that they are still receiving.
    if (this.#options.transit?.isSending(instance) === true) return;
    const [first, last] = [instances.of(instance).decided + 1, log.next(instance) - 1];
    if (first <= last && this.isSlow(instance))
      instances.port(instance).broadcast(new Pull(first, last, false));
  }
}
