import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, TimerId } from "../../kernel/ids.ts";
import { Pull } from "../../wire/messages.ts";
import { DecisionDeadlines } from "./decision-deadlines.ts";
import type { InstanceTable } from "./instances.ts";
import type { OrderLog } from "./order-log.ts";

/** A slot is late if its decision takes more than a pull delay divided by this number. */
const DEADLINES_PER_PULL = 5;

export interface SlowCoordinatorsOptions {
  readonly self: ReplicaId;
  readonly port: Port;
  /** The timer of D-instance j is this timer plus j. */
  readonly firstTimer: TimerId;
  readonly pullDelay: Micros;
  readonly instances: InstanceTable;
  readonly log: OrderLog;
}

/**
 * Keeps a slow coordinator from delaying execution, in protocols whose primary collects the votes. The O-primary orders that
 * coordinator's slots only when they are decided, and itself collects the votes for the slots that it has already ordered.
 */
export class SlowCoordinators {
  readonly #options: SlowCoordinatorsOptions;
  readonly #deadlines: DecisionDeadlines;

  constructor(options: SlowCoordinatorsOptions) {
    this.#options = options;
    const { port, firstTimer, pullDelay } = options;
    const deadline = Math.ceil(pullDelay / DEADLINES_PER_PULL);
    this.#deadlines = new DecisionDeadlines({ port, firstTimer, deadline });
  }

  isSlow(instance: ReplicaId): boolean {
    return this.#deadlines.isSlow(instance);
  }

  /** The D-instance has accepted a proposal, decided a slot, or moved its low watermark. */
  onProgress(instance: ReplicaId): void {
    const { self, instances } = this.#options;
    if (instances.order.primary !== self) return;

    const { decided, known, active } = instances.of(instance);
    this.#deadlines.onDecided(instance, decided);
    if (active && known > decided) this.#deadlines.start(instance, known);
  }

  /** The D-instance has left or entered a view. */
  onView(instance: ReplicaId): void {
    this.#deadlines.cancel(instance);
  }

  /** Peers answer a Pull with their votes, and a replica that receives votes collects them. */
  expire(timer: TimerId): void {
    const { self, firstTimer, instances, log } = this.#options;
    const instance = timer - firstTimer;
    if (instances.order.primary !== self) return this.#deadlines.cancel(instance);

    this.#deadlines.expire(instance);
    const [first, last] = [instances.of(instance).decided + 1, log.next(instance) - 1];
    if (first <= last && this.isSlow(instance))
      instances.port(instance).broadcast(new Pull(first, last, false));
  }
}
