import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { Coordination } from "./coordination.ts";
import { Gathering } from "./gathering.ts";
import type { Links } from "./links.ts";
import type { SendWindow } from "./send-window.ts";
import type { SessionOptions } from "./session-port.ts";

/** How long links stay open for a trial of another coordinator, which begins with the next timed reply. */
const SEEK_MICROS: Micros = 10_000_000;
/** A client follows advice at most once in this time, and tries as long to reach the advised replica. */
const ADVICE_MICROS: Micros = 3_000_000;

interface ChoiceOptions extends Pick<SessionOptions, "faults" | "leavesSlow" | "followsAdvice"> {
  /** A byte that differs among clients. */
  readonly seed: number;
  readonly window: Pick<SendWindow, "servedBytes" | "replyMicros">;
}

/**
 * Decides when a client leaves a working coordinator: for a replica given to `prefer`, for a faster one, or
 * on the coordinator's advice.
 */
export class CoordinatorChoice {
  /**
   * Whether the last preference came from the coordinator, which then stops proposing the client's requests.
   */
  isAdvisedMove = false;
  readonly #coordination: Coordination;
  readonly #links: Links;
  readonly #options: ChoiceOptions;
  readonly #comparison: LatencyComparison | null;
  readonly #gathering: Gathering;
  #preferredReplica: ReplicaId | null = null;
  #keepsLinksUntil: Micros = 0;
  /** The replica to which the client returns once links are no longer the limit; null without advice. */
  #home: ReplicaId | null = null;
  #followedAt: Micros = Number.NEGATIVE_INFINITY;
  #answeredAt: Micros = 0;

  constructor(coordination: Coordination, links: Links, options: ChoiceOptions) {
    this.#coordination = coordination;
    this.#links = links;
    this.#options = options;
    this.#comparison = options.leavesSlow ? new LatencyComparison(options.seed) : null;
    this.#gathering = new Gathering(options.seed);
  }

  /**
   * Whether a change of coordinator is pending or being prepared, so that links to other replicas must stay
   * open.
   */
  isChoosing(now: Micros): boolean {
    return this.#preferredReplica !== null || now < this.#keepsLinksUntil;
  }

  /** Moves to this replica: now, or when the client gathers if it has had advice. */
  prefer(replica: ReplicaId): void {
    if (this.#home === null) this.#aimAt(replica);
    else this.#home = replica;
  }

  /**
   * Takes the advice of a coordinator whose links are the limit. The coordinator names itself if the client
   * should stay.
   */
  advised(replica: ReplicaId, now: Micros): void {
    const { coordinator } = this.#coordination;
    const { faults, followsAdvice = true } = this.#options;
    this.#comparison?.postpone(now);
    this.#gathering.onAdvice(now);
    if (followsAdvice) this.#home ??= coordinator;
    if (!followsAdvice || replica === coordinator || replica >= faults.n) return;
    // Two lying replicas must not pass a client back and forth without serving it.
    if (now - this.#followedAt < ADVICE_MICROS || this.#answeredAt <= this.#followedAt) return;

    this.#followedAt = now;
    this.#aimAt(replica);
    this.isAdvisedMove = true;
  }

  /** Called when the coordinator reports high load. */
  crowded(): void {
    this.#comparison?.crowded();
  }

  /** Records a reply to a request that was sent at `sentAt`, and acts on the comparison's verdict. */
  answered(sentAt: Micros, now: Micros): void {
    const { coordinator } = this.#coordination;
    this.#answeredAt = now;
    if (this.#home !== null) this.#reviewAdvice(this.#home, now);
    if (coordinator === null || this.#comparison === null) return;
    const verdict = this.#comparison.answered(coordinator, sentAt, now);
    if (verdict === "another") this.#keepsLinksUntil = now + SEEK_MICROS;
    if (verdict === "another") this.#tryAnother(this.#comparison);
    else if (verdict !== null) this.#aimAt(verdict);
  }

  /** Returns the replica to move to now, or null to stay. Each preference is returned at most once. */
  take(): ReplicaId | null {
    const { coordinator } = this.#coordination;
    const next = this.#preferredReplica;
    if (next === null || coordinator === null || !this.#links.isUp(next)) return null;
    this.#preferredReplica = null;
    return next === coordinator || !this.#coordination.mayChoose(next) ? null : next;
  }

  #aimAt(replica: ReplicaId): void {
    this.isAdvisedMove = false;
    this.#preferredReplica = replica;
    this.#links.dial(replica);
  }

  #reviewAdvice(home: ReplicaId, now: Micros): void {
    if (this.isAdvisedMove && now - this.#followedAt > ADVICE_MICROS) this.#preferredReplica = null;
    // While replies are this slow, a lower rate is due to the links and not to the caller.
    if (this.#options.window.replyMicros > 4 * SLOW_LATENCY) return;
    if (!this.#gathering.check(this.#options.window.servedBytes, now)) return;
    this.#home = null;
    this.#aimAt(home);
  }

  #tryAnother(comparison: LatencyComparison): void {
    const may = (replica: ReplicaId): boolean => {
      return this.#links.isUp(replica) && this.#coordination.mayChoose(replica);
    };
    const next = this.#coordination.successor(may, comparison.tried ?? this.#coordination.coordinator);
    // Keep the current coordinator until a link to another replica is up.
    if (next === undefined) return this.#links.dialAll();
    comparison.try(next);
    // The client must not return to a coordinator that it leaves for being slow.
    if (this.#home === this.#coordination.coordinator) this.#home = null;
    this.#aimAt(next);
  }
}

/**
 * Median latency above which other coordinators are tried. Below it a move gains little, and a busy machine
 * causes similar delays, so only a crowded coordinator is compared.
 */
const SLOW_LATENCY: Micros = 500_000;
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
  #crowded = false;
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

  /** Records that the coordinator reports high load, which allows a trial even if its latency is low. */
  crowded(): void {
    this.#crowded = true;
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
    this.#crowded = false;
    this.#samples = [];
    this.#sampleFrom = now;
    return null;
  }

  #judge(now: Micros): Verdict {
    const latency = this.#medianLatency();
    const former = this.#formerCoordinator;
    if (former !== null || latency <= SLOW_LATENCY) this.#mayPostpone = true;
    if (former === null)
      return (latency > SLOW_LATENCY || this.#crowded) && now >= this.#nextTrialAt ? "another" : null;
    this.#formerCoordinator = null;
    const better = latency < former.latency * FASTER_RATIO;
    this.#trialInterval = better ? TRIAL_INTERVAL_MIN : Math.min(this.#trialInterval * 2, TRIAL_INTERVAL_MAX);
    this.#nextTrialAt = now + Math.ceil(this.#trialInterval * (0.5 + this.#random.below(1024) / 1024));
    return better ? null : former.replica;
  }

  /** The median of the latency samples. */
  #medianLatency(): Micros {
    const ascending = [...this.#samples].sort((a, b) => a - b);
    return ascending[Math.floor(ascending.length / 2)] ?? 0;
  }
}
