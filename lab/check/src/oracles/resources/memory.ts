import type { Effect } from "@destiny/core/effects/effects";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import type { Parameters } from "@destiny/core/parameters";
import type { Cause, Observer } from "../../harness/observer.ts";
import { demand } from "../violation.ts";

/** A replica's own account of the data that it keeps. */
export interface Holdings {
  readonly queuedBytes: number;
  readonly clients: number;
  readonly timers: number;
  readonly instances: readonly {
    readonly instance: number;
    readonly low: number;
    readonly decided: number;
  }[];
  /** By the same index: records of its log above the watermark that it has requested. */
  readonly records: readonly number[];
}

export interface MemoryOptions {
  readonly n: number;
  readonly faulty: ReadonlySet<ReplicaId>;
  readonly parameters: Pick<
    Parameters,
    "intakeBytesMax" | "clientsMax" | "orderWindow" | "disseminationWindow"
  >;
  readonly ordering: Pick<OrderingProtocol, "windowsMax">;
  readonly holdings: (replica: ReplicaId) => Holdings;
}

/** The oracle checks one in this many events. */
const PERIOD = 32;
/** Timers of one instance, and of the layers around all of them. */
const TIMERS_EACH = 8;
const TIMERS_AROUND = 16;

/**
 * Records of one slot: proposal, value, prepared certificate, what decides it, and as many again of a view
 * before.
 */
const RECORDS_PER_SLOT = 8;
/** Signatures and combinations under way for one slot. */
const JOBS_PER_SLOT = 4;

/** States on a disk: five that are not stable, the stable one, one that peers fetch, and the base of a transfer. */
const STATES_MAX = 8;

/** S14: what a correct replica holds stays below what is declared, whatever its peers send. */
export class Memory implements Observer {
  readonly #options: MemoryOptions;
  #events = 0;
  /** Jobs that were asked for and have not ended. */
  readonly #jobs = new Map<ReplicaId, number>();
  /**
   * Jobs left of the moment at which a paused replica went on: all that had waited happened at once, and no
   * job could end meanwhile. A real host takes no more messages when it has too many jobs.
   */
  readonly #caughtUp = new Map<ReplicaId, number>();

  constructor(options: MemoryOptions) {
    this.#options = options;
  }

  crashed(replica: ReplicaId): void {
    this.#jobs.delete(replica);
    this.#caughtUp.delete(replica);
  }

  paused(replica: ReplicaId): void {
    this.#caughtUp.set(replica, Number.POSITIVE_INFINITY);
  }

  resumed(replica: ReplicaId): void {
    if (this.#caughtUp.has(replica)) this.#caughtUp.set(replica, this.#jobs.get(replica) ?? 0);
  }

  stepping(replica: ReplicaId, cause: Cause): void {
    if (cause.type === "job") this.#jobs.set(replica, (this.#jobs.get(replica) ?? 0) - 1);
  }

  asked(replica: ReplicaId, effect: Effect): void {
    const { type } = effect;
    if (type === "save-checkpoint") this.#checkStates(replica, effect.checkpoint.kept.length + 1);
    if (type === "certify" || type === "combine") this.#jobs.set(replica, (this.#jobs.get(replica) ?? 0) + 1);
  }

  #checkStates(replica: ReplicaId, states: number): void {
    demand(
      states <= STATES_MAX || this.#options.faulty.has(replica),
      "S14 bounded memory",
      () => `replica ${replica} holds ${states} states on its disk, above ${STATES_MAX}`,
    );
  }

  stepped(replica: ReplicaId): void {
    this.#events += 1;
    if (this.#events % PERIOD !== 0 || this.#options.faulty.has(replica)) return;
    const { n, parameters, ordering, holdings } = this.#options;
    const { queuedBytes, clients, timers, instances, records } = holdings(replica);
    const window = Math.max(parameters.orderWindow, parameters.disseminationWindow);
    const atMost = (what: string, value: number, cap: number): void =>
      demand(
        value <= cap,
        "S14 bounded memory",
        () => `replica ${replica} holds ${value} ${what}, above ${cap}`,
      );
    atMost("bytes of requests", queuedBytes, parameters.intakeBytesMax);
    atMost("clients", clients, parameters.clientsMax);
    atMost("timers", timers, (n + 2) * TIMERS_EACH + TIMERS_AROUND);
    const jobs = this.#jobs.get(replica) ?? 0;
    const left = this.#caughtUp.get(replica) ?? 0;
    atMost("jobs under way", jobs, Math.max(left, (n + 2) * (window + 1) * JOBS_PER_SLOT));
    if (jobs < left && left < Number.POSITIVE_INFINITY) this.#caughtUp.set(replica, jobs);
    for (const [index, { instance, low, decided }] of instances.entries()) {
      atMost(
        `decided slots of instance ${instance} above its watermark`,
        decided - low,
        (ordering.windowsMax ?? 1) * window,
      );
      // Those of the last window may not be deleted yet.
      const most = 2 * window * RECORDS_PER_SLOT;
      atMost(`records of instance ${instance} above its watermark`, records[index] ?? 0, most);
    }
  }
}
