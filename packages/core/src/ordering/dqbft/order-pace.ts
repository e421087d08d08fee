import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { Parameters } from "../../parameters.ts";

/** A slot is used as a sample only if its decision takes at most `pullDelay` divided by this number. */
const DECISIONS_PER_PULL = 2;
/**
 * A decided slot is late if it waits to be ordered for more than one period: `pullDelay` divided by this
 * number.
 */
const PERIODS_PER_PULL = 3;
/** The period is at least this many times the O-primary's batching delay. */
const BATCH_DELAYS_MIN = 4;
/**
 * A complaint needs at least this many consecutive late samples, so that one pause of the O-primary causes
 * none.
 */
const SAMPLES_MIN = 3;
/** After this many consecutive punctual samples, one doubling of the period is undone. */
const SAMPLES_TO_FORGIVE = 1024;
const DOUBLINGS_MAX = 6;
/** While execution has a backlog, this many periods count as one, because each entry may take several. */
const BACKLOG_PERIODS = 8;

export interface OrderPaceOptions {
  /** The outlet for effects: asks the driver to set and cancel timers. */
  readonly port: Pick<Port, "setTimer" | "cancelTimer">;
  readonly timer: TimerId;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  readonly parameters: Pick<Parameters, "pullDelay" | "suspicionDelay" | "orderBatchDelay">;
  /** Complains about the O-primary, so that a view change may replace it. */
  readonly complain: () => void;
}

/**
 * Lets a backup detect an O-primary (the primary of the ordering instance) that is slow, but not slow enough
 * for a timeout (dqbft.md H35). The backup samples one slot of a dissemination instance (D-instance) at a
 * time. A sample is late if its D-instance decides it quickly and ordering it then takes more than one
 * period. The backup complains when consecutive late samples have waited for half a suspicion delay in total.
 * A sample that is decided slowly shows that the whole cluster is slow, and ends the series of late samples.
 */
export class OrderPace {
  readonly #options: OrderPaceOptions;
  #sampleStage: "idle" | "deciding" | "ordering" = "idle";
  #instance: ReplicaId = 0;
  #seq: SequenceNumber = 0;
  /**
   * The periods that the current sample has waited, and (`#periodsInSeries`) the sum over the consecutive
   * late samples.
   */
  #periods = 0;
  #periodsInSeries = 0;
  #uncountedPeriods = 0;
  #punctualSamples = 0;
  /**
   * Each view change after a complaint doubles the period, so that a cluster in which every O-primary is slow
   * stops changing views.
   */
  #doublings = 0;
  #hasComplained = false;

  constructor(options: OrderPaceOptions) {
    this.#options = options;
  }

  /** Takes an undecided and unordered D-slot as the next sample, unless a sample is under way. */
  onHeader(instance: ReplicaId, seq: SequenceNumber): void {
    if (this.#sampleStage !== "idle") return;

    const { port, timer, parameters } = this.#options;
    this.#sampleStage = "deciding";
    this.#instance = instance;
    this.#seq = seq;
    this.#periods = 0;
    this.#uncountedPeriods = 0;
    port.setTimer(timer, Math.ceil(parameters.pullDelay / DECISIONS_PER_PULL));
  }

  onDecided(instance: ReplicaId, seq: SequenceNumber): void {
    if (this.#sampleStage !== "deciding" || instance !== this.#instance || seq !== this.#seq) return;

    this.#sampleStage = "ordering";
    this.#options.port.setTimer(this.#options.timer, this.#periodLength);
  }

  /**
   * Called when more of the order is decided. Ends the sample if its slot is now ordered. `log.owed` gives
   * the last ordered slot of a D-instance.
   */
  onOrdered(log: { owed(instance: ReplicaId): SequenceNumber }): void {
    if (this.#sampleStage === "idle" || log.owed(this.#instance) < this.#seq) return;

    this.#endSample();
    if (this.#periods > 0) return;
    this.#periodsInSeries = 0;
    this.#hasComplained = false;
    this.#punctualSamples = (this.#punctualSamples + 1) % SAMPLES_TO_FORGIVE;
    if (this.#punctualSamples === 0) this.#doublings = Math.max(0, this.#doublings - 1);
  }

  /** Called when a D-instance leaves or enters a view. Abandons its sample, whose slot may have been lost. */
  onDisseminatorView(instance: ReplicaId): void {
    if (instance === this.#instance) this.#endSample();
  }

  /** Called when the ordering instance enters a view. Doubles the period if this replica had complained. */
  onOrderView(): void {
    if (this.#hasComplained) this.#doublings = Math.min(DOUBLINGS_MAX, this.#doublings + 1);
    this.#hasComplained = false;
    this.reset();
  }

  /**
   * Discards the current sample and the series of late samples. Called when the O-primary is not the cause of
   * the delay.
   */
  reset(): void {
    this.#endSample();
    this.#periodsInSeries = 0;
  }

  /** Counts one period in which the sampled slot was not ordered, and complains after too many. */
  onTimer(hasBacklog = false): void {
    if (this.#sampleStage !== "ordering") return this.reset();

    const { port, timer, parameters, complain } = this.#options;
    this.#uncountedPeriods = hasBacklog ? (this.#uncountedPeriods + 1) % BACKLOG_PERIODS : 0;
    if (this.#uncountedPeriods > 0) return port.setTimer(timer, this.#periodLength);

    const perSample = Math.ceil(parameters.suspicionDelay / 2 / this.#periodLength / SAMPLES_MIN);
    this.#punctualSamples = 0;
    this.#periods += 1;
    this.#periodsInSeries += 1;
    if (this.#periodsInSeries >= perSample * SAMPLES_MIN) {
      this.#hasComplained = true;
      complain();
    }
    if (this.#periods < perSample) port.setTimer(timer, this.#periodLength);
  }

  get #periodLength(): Micros {
    const { pullDelay, orderBatchDelay } = this.#options.parameters;
    const period = Math.max(Math.ceil(pullDelay / PERIODS_PER_PULL), BATCH_DELAYS_MIN * orderBatchDelay);
    return Math.max(period, this.#options.transit?.retryDelay ?? 0) * 2 ** this.#doublings;
  }

  #endSample(): void {
    if (this.#sampleStage !== "idle") this.#options.port.cancelTimer(this.#options.timer);
    this.#sampleStage = "idle";
  }
}
