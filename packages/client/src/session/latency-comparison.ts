import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";

/**
 * Median latency above which other coordinators are tried. Below it a move gains little, and a busy machine
 * causes similar delays, so a trial needs a further reason.
 */
export const SLOW_LATENCY: Micros = 500_000;
/**
 * Number of consecutive latency samples by which a coordinator is judged, so that a short spike is ignored.
 */
const SAMPLE_COUNT = 3;
/**
 * Minimum base interval between trials. The interval doubles after each trial that finds no faster
 * coordinator.
 */
const TRIAL_INTERVAL_MIN: Micros = 30_000_000;
const TRIAL_INTERVAL_MAX: Micros = 3_600_000_000;
/** The least time by which advice postpones a trial. */
const POSTPONED_MICROS: Micros = 120_000_000;
/**
 * A new coordinator is kept only if its latency is below this fraction of the former coordinator's latency.
 */
const FASTER_RATIO = 0.75;
/** A call through a coordinator at another site takes about this many round trips to that site, or more. */
const DISTANT_ROUND_TRIPS = 3;

/**
 * The result of a comparison: the id of the former coordinator to return to, `"another"` to try a new
 * coordinator, or null to stay.
 */
type Verdict = ReplicaId | "another" | null;

/**
 * Compares coordinators by reply latency (DQBFT 3.2.5, 3.2.6). If the coordinator answers slowly, the client
 * tries another and keeps the faster of the two. If all coordinators are slow, as under load, trials become
 * rare.
 */
export class LatencyComparison {
  readonly #random: Random;
  #coordinator: ReplicaId | null = null;
  #samples: Micros[] = [];
  /**
   * Requests sent before this time are not sampled, so samples do not overlap and exclude requests that went
   * to another coordinator.
   */
  #sampleFrom: Micros = 0;
  #lastTried: ReplicaId | null = null;
  #formerCoordinator: { readonly replica: ReplicaId; readonly latency: Micros } | null = null;
  #trialInterval: Micros = TRIAL_INTERVAL_MIN;
  #nextTrialAt: Micros = 0;
  #isTrialAllowed = false;
  #mayPostpone = true;

  /**
   * The seed randomises the intervals, so that different clients do not make their trials at the same time.
   */
  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /** The replica that was tried last. The next trial takes the next replica in ring order. */
  get tried(): ReplicaId | null {
    return this.#lastTried;
  }

  /** Whether a trial has begun or was skipped. */
  get hasCompared(): boolean {
    return this.#lastTried !== null || this.#trialInterval > TRIAL_INTERVAL_MIN;
  }

  /**
   * Skips a trial that distance would decide: the coordinator is much nearer than the nearest `other` replica,
   * and its latency is normal for that distance. The arguments are round trips. Returns false if a trial is needed.
   */
  skipIfNearest(coordinator: Micros, other: Micros, now: Micros): boolean {
    if (2 * coordinator >= other || DISTANT_ROUND_TRIPS * other < this.#medianLatency() * FASTER_RATIO)
      return false;
    this.#isTrialAllowed = false;
    this.#scheduleTrial(false, now);
    return true;
  }

  /** Starts a trial of `next`, and remembers the current coordinator's latency for the comparison. */
  try(next: ReplicaId): void {
    if (this.#coordinator !== null)
      this.#formerCoordinator = { replica: this.#coordinator, latency: this.#medianLatency() };
    this.#coordinator = null;
    this.#lastTried = next;
  }

  /**
   * Postpones the next trial, because saturated links make all coordinators slow. This works once until
   * replies are fast or a trial has ended, so a slow coordinator cannot keep its clients by advice.
   */
  postpone(now: Micros): void {
    if (!this.#mayPostpone) return;
    this.#mayPostpone = false;
    this.#nextTrialAt = Math.max(
      this.#nextTrialAt,
      now + POSTPONED_MICROS + this.#random.below(POSTPONED_MICROS),
    );
  }

  /** Allows a trial even if the present coordinator's latency is low. */
  allowTrial(): void {
    this.#isTrialAllowed = true;
  }

  /**
   * Records a reply to a request that was sent at `sentAt`, and advises whether to change the coordinator.
   */
  answered(coordinator: ReplicaId, sentAt: Micros, now: Micros): Verdict {
    if (coordinator !== this.#coordinator) return this.#startSampling(coordinator, now);
    if (sentAt < this.#sampleFrom) return null;
    this.#sampleFrom = now;
    this.#samples.push(now - sentAt);
    if (this.#samples.length < SAMPLE_COUNT) return null;
    const verdict = this.#judge(now);
    // Keep a sliding window of samples until another coordinator is available for a trial.
    this.#samples = verdict === "another" ? this.#samples.slice(1) : [];
    return verdict;
  }

  /**
   * Starts sampling a new coordinator. Its first reply is not sampled, because that latency may include the
   * reassignment.
   */
  #startSampling(coordinator: ReplicaId, now: Micros): null {
    if (coordinator !== this.#lastTried) this.#formerCoordinator = null;
    this.#coordinator = coordinator;
    this.#isTrialAllowed = false;
    this.#samples = [];
    this.#sampleFrom = now;
    return null;
  }

  #judge(now: Micros): Verdict {
    const latency = this.#medianLatency();
    const former = this.#formerCoordinator;
    if (former !== null || latency <= SLOW_LATENCY) this.#mayPostpone = true;
    if (former === null)
      return (latency > SLOW_LATENCY || this.#isTrialAllowed) && now >= this.#nextTrialAt ? "another" : null;
    this.#formerCoordinator = null;
    const better = latency < former.latency * FASTER_RATIO;
    this.#scheduleTrial(better, now);
    return better ? null : former.replica;
  }

  #scheduleTrial(wasBetter: boolean, now: Micros): void {
    this.#trialInterval = wasBetter
      ? TRIAL_INTERVAL_MIN
      : Math.min(this.#trialInterval * 2, TRIAL_INTERVAL_MAX);
    this.#nextTrialAt = now + Math.ceil(this.#trialInterval * (0.5 + this.#random.below(1024) / 1024));
  }

  /** The median of the latency samples. */
  #medianLatency(): Micros {
    const ascending = [...this.#samples].sort((a, b) => a - b);
    return ascending[Math.floor(ascending.length / 2)] ?? 0;
  }
}
