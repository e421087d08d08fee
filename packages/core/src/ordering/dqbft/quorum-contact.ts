import type { Micros, ReplicaId } from "../../kernel/ids.ts";
import type { OrdererContext } from "../orderer.ts";

/** A peer's status is late after this many periods. By default that is less than a timeout. */
const LATE_PERIODS = 1.5;
/** No ordinary delay of a status lasts this many periods. */
const LONG_PERIODS = 4;

/**
 * Notices a pause of the network before a stopwatch expires (dqbft.md 8). No primary can make progress during
 * a pause, and complaints from that time would end the views of correct primaries afterwards.
 */
export class QuorumContact {
  readonly #context: OrdererContext;
  readonly #heardAt = new Map<ReplicaId, Micros>();

  constructor(context: OrdererContext) {
    this.#context = context;
  }

  onStatus(from: ReplicaId): void {
    this.#heardAt.set(from, this.#now);
  }

  /** Whether the statuses of so many peers are late that the others are no quorum. */
  get isLost(): boolean {
    return this.#isLostFor(LATE_PERIODS);
  }

  get isLongLost(): boolean {
    return this.#isLostFor(LONG_PERIODS);
  }

  #isLostFor(periods: number): boolean {
    const { faults, parameters } = this.#context;
    const dueSince = this.#now - periods * parameters.statusPeriod;
    let late = 0;
    for (const heardAt of this.#heardAt.values()) if (heardAt < dueSince) late += 1;
    return faults.n - late < faults.quorum;
  }

  /** If the driver measures no links, no status is ever late. */
  get #now(): Micros {
    return this.#context.transit?.links.now() ?? 0;
  }
}
