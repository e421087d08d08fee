import { COUNTER_MAX } from "../../../kernel/ids.ts";

/**
 * When a replica believes its machine's clock. These limits affect only readings, so replicas need not agree
 * on them.
 */
export const CLOCK_LIMITS = {
  /** A jump ahead of more than this is ignored until it has lasted for `jumpWaitMillis`. */
  jumpMillisMax: 10_000,
  jumpWaitMillis: 60_000,
  /**
   * After a start, a clock that is further ahead of the agreed time is not read until it has run for
   * `startWaitMillis`.
   */
  startLeadMillisMax: 3_600_000,
  startWaitMillis: 5_000,
} as const;

/** A smaller change between two samples is drift, or the delay between reading the two clocks. */
const STEP_MILLIS_MIN = 250;

/** What a {@link LocalClock} knew when a reading was taken. */
export interface ClockMark {
  /** Null before the first sample, and without a monotonic clock. */
  readonly lead: number | null;
  /** The sum of the steps that have not been reported because no round had agreed yet. */
  readonly withheldSteps: number;
}

/**
 * The clock from which a replica takes its readings. It compares the machine's clock with a monotonic clock,
 * which nobody sets, and so notices steps. It follows every step at once, except for a large jump ahead: the
 * agreed time could not return from such a jump. A *lead* is the machine's clock minus the monotonic clock.
 */
export class LocalClock {
  readonly #clock: () => number;
  readonly #monotonic: (() => number) | undefined;
  #lead: number | null = null;
  /** The monotonic time of the last step, or of the first sample. */
  #leadSince = 0;
  /** The last lead that has lasted, or the first with which a round has agreed; null until there is one. */
  #trustedLead: number | null = null;
  #now = 0;
  #ignoredMillis = 0;
  #isUsable = true;
  /** The sum of the steps since the start; null once a round has agreed with this clock. */
  #unconfirmedSteps: number | null = 0;
  /** The withheld steps that followed the first agreed reading. The next sample reports them. */
  #stepsSinceReading = 0;

  /** Without a monotonic clock, no step is noticed. */
  constructor(clock: () => number, monotonic: (() => number) | undefined) {
    this.#clock = clock;
    this.#monotonic = monotonic;
  }

  /** The time at the last sample, in milliseconds since 1970, without a jump that is ignored. */
  get now(): number {
    return this.#now;
  }

  /** The size of the jump ahead that is ignored at present; 0 if there is none. */
  get ignoredMillis(): number {
    return this.#ignoredMillis;
  }

  /** False during the wait after a start. */
  get isUsable(): boolean {
    return this.#isUsable;
  }

  /** The state at the last sample, for {@link confirm}. */
  get mark(): ClockMark {
    return { lead: this.#lead, withheldSteps: Math.min(0, this.#unconfirmedSteps ?? 0) };
  }

  /**
   * Notes that enough replicas have agreed with a reading that was taken at this mark. The clock may have
   * jumped since, and nobody has agreed with that.
   */
  confirm({ lead, withheldSteps }: ClockMark): void {
    this.#trustedLead ??= lead;
    if (this.#unconfirmedSteps !== null) this.#stepsSinceReading = this.mark.withheldSteps - withheldSteps;
    this.#unconfirmedSteps = null;
    this.#isUsable = true;
  }

  /**
   * Reads the clocks. `agreed` is the agreed time. Returns by how much {@link now} has stepped since the last
   * sample.
   */
  sample(agreed: number): number {
    const shown = withinRange(this.#clock());
    this.#now = shown;
    if (this.#monotonic === undefined) return 0;
    const monotonic = Math.floor(this.#monotonic());
    const lead = shown - monotonic;
    const believedBefore = (this.#lead ?? lead) - this.#ignoredMillis;
    this.#noteLead(lead, monotonic);

    const jump = lead - (this.#trustedLead ?? lead);
    // A jump that ends at the agreed time is the correction of a clock that was behind.
    const isSuspect = Math.min(jump, shown - agreed) > CLOCK_LIMITS.jumpMillisMax;
    this.#ignoredMillis = isSuspect ? jump : 0;
    this.#now = withinRange(shown - this.#ignoredMillis);
    const isFarAhead = agreed > 0 && shown - agreed > CLOCK_LIMITS.startLeadMillisMax;
    this.#isUsable = this.#trustedLead !== null || !isFarAhead;
    const step = lead - this.#ignoredMillis - believedBefore + this.#stepsSinceReading;
    this.#stepsSinceReading = 0;
    return Math.abs(step) < STEP_MILLIS_MIN ? 0 : this.#reportable(step);
  }

  /**
   * A step back before the first agreement may correct a clock that was ahead from the start, and that the
   * cluster has never followed. If it were reported, the elapsed time would move ahead and leases would end
   * early.
   */
  #reportable(step: number): number {
    const before = this.#unconfirmedSteps;
    if (before === null) return step;
    this.#unconfirmedSteps = before + step;
    return Math.max(0, before + step) - Math.max(0, before);
  }

  #noteLead(lead: number, monotonic: number): void {
    if (this.#lead === null || Math.abs(lead - this.#lead) >= STEP_MILLIS_MIN) this.#leadSince = monotonic;
    this.#lead = lead;
    const { startWaitMillis, jumpWaitMillis } = CLOCK_LIMITS;
    const wait = this.#trustedLead === null ? startWaitMillis : jumpWaitMillis;
    if (monotonic - this.#leadSince >= wait) this.#trustedLead = lead;
  }
}

/** The nearest whole number that a reading can hold. */
export function withinRange(millis: number): number {
  return Math.min(Math.max(Math.floor(millis) || 0, 0), COUNTER_MAX);
}
