import { BatchPacer } from "../../effects/batch-pacer.ts";
import type { Port } from "../../effects/port.ts";
import type { ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { OrdererContext } from "../orderer.ts";
import type { Assignments } from "./assignments.ts";
import type { Headers } from "./headers.ts";
import type { InstanceTable } from "./instances.ts";
import type { OrderLog } from "./order-log.ts";
import { type EvidenceRule, OrderQueue } from "./order-queue.ts";
import { encodeOrderValue, type OrderList, orderListOf } from "./order-value.ts";
import { ReferenceReadings } from "./reference-readings.ts";

export interface OrderPrimaryOptions {
  readonly context: OrdererContext;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  readonly timer: TimerId;
  readonly instances: InstanceTable;
  readonly headers: Headers;
  /**
   * Whether a dissemination instance (D-instance) is slow, so that its slots are ordered only when they are
   * decided.
   */
  readonly isSlow: (instance: ReplicaId, seq: SequenceNumber) => boolean;
  readonly evidenceFor: EvidenceRule;
  readonly assignments: Assignments;
  readonly log: OrderLog;
}

/**
 * Proposes references to the slots of the dissemination instances (D-instances) while this replica is the
 * O-primary, the primary of the ordering instance (dqbft.md 4.2). Every replica has this object.
 */
export class OrderPrimary {
  readonly readings: ReferenceReadings;
  readonly #options: OrderPrimaryOptions;
  readonly #queue: OrderQueue;
  readonly #pacer: BatchPacer;

  constructor(options: OrderPrimaryOptions) {
    this.#options = options;
    const { context, port, timer, instances, headers, isSlow, assignments, log } = options;
    const { parameters, faults } = context;
    this.readings = new ReferenceReadings(context, headers);
    this.#pacer = new BatchPacer(port, timer, parameters.orderBatchDelay, context.transit);
    this.#queue = new OrderQueue(
      { n: faults.n, entriesMax: parameters.orderEntriesMax, ...parameters },
      {
        instances: instances.all,
        log,
        // The O-primary orders its own batch while it is being certified, so that both proposals share one
        // request to the signer, one disk sync and one frame.
        header: (instance, seq) =>
          headers.get(instance, seq) ??
          (instance === context.self ? instances.of(instance).draft?.(seq) : null),
        isSlow,
        readings: this.readings,
      },
      assignments,
      options.evidenceFor,
    );
  }

  /** Called when the batching delay has passed. */
  onTimer(): void {
    this.#pacer.onTimer();
  }

  /** Proposes one O-value if the pacer allows, and records it as accepted. Returns its entries, or null. */
  propose(): OrderList | null {
    this.readings.hasNews = false;
    const { context, instances, log, assignments } = this.#options;
    const { order } = instances;
    if (!order.mayPropose) return null;
    const lastProposed = order.nextSlot - 1;
    // Wait until the proposals that a new view repeats are accepted, because `log.next` depends on them
    // (dqbft.md 6).
    if (log.accepted < lastProposed) return null;
    const idle = order.decided >= lastProposed;
    this.#pacer.onCompleted(lastProposed - order.decided);
    const available = this.#queue.available();
    // A slot for each move of a crowd would fill a thin link with votes. Moves go with the next reference instead.
    const hasFewMoves = assignments.waiting > 0 && assignments.waiting < context.parameters.assignmentsMax;
    if (!idle && hasFewMoves && !this.#queue.hasReference) return null;
    const full = available >= context.parameters.orderEntriesMax;
    if (!this.#pacer.ready({ count: available, full, idle })) return null;
    this.#pacer.proposed(available);
    const { entries, evidence } = this.#queue.take();
    const value = encodeOrderValue(entries, context.hash);
    const seq = order.propose(value, evidence);
    const list = orderListOf(value);
    log.accept(seq, list);
    invariant(log.accepted >= seq, "the next references must follow those just proposed");
    return list;
  }
}
