import type { Jobs } from "@destiny/core/effects/jobs";
import type { Port } from "@destiny/core/effects/port";
import { multiplierAfter } from "@destiny/core/kernel/doublings";
import { HORIZON_TIMEOUTS } from "@destiny/core/kernel/durations";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { InstanceId, Micros, ReplicaId, TimerId, View } from "@destiny/core/kernel/ids";
import type { Transit } from "@destiny/core/kernel/transit";
import { Postponement } from "@destiny/core/kernel/transit-waits";
import type { Certificate, Vote } from "@destiny/core/wire/peers/messages";
import { timeoutClaim } from "./claims.ts";
import { HotStuffTimeout, leaderOf, type ViewEnd } from "./messages.ts";

export interface PacemakerOptions {
  readonly self: ReplicaId;
  readonly instance: InstanceId;
  readonly faults: FaultModel;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly timer: TimerId;
  /** Base time-out of a view. It doubles after views that time out. */
  readonly delay: Micros;
  /** Replicas presumed down. A view that one of them leads times out at once. */
  readonly unheard: ReadonlySet<ReplicaId>;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  /**
   * Called when this replica times out in a view. The replica must never vote in that view again, even after
   * a restart.
   */
  readonly onOwnTimeout: (view: View) => void;
  /** The highest certificate and the last vote, which this replica's time-out message carries. */
  readonly known: () => { readonly high: Certificate | null; readonly vote: Vote | null };
  /** Called when a proof of a quorum's time-outs moves this replica to a later view. */
  readonly onViewTimedOut: () => void;
}

/**
 * Advances the view: on a quorum certificate normally, on a quorum of time-outs otherwise (hotstuff.md 7).
 */
export class Pacemaker {
  readonly #options: PacemakerOptions;
  #view: View = 1;
  #viewEnd: ViewEnd | null = null;
  /** The newest time-out message of each replica, including this one. */
  readonly #timeouts = new Map<ReplicaId, HotStuffTimeout>();
  /** Each replica's time-out message for its second highest view, whose share a proof may still need. */
  readonly #earlierTimeouts = new Map<ReplicaId, HotStuffTimeout>();
  /** The last view in which this replica timed out. */
  #timedOutView: View = 0;
  /** Shares are combined for one view at a time, so that invalid shares cannot make such jobs pile up. */
  #isCombining = false;
  #failedViews = 0;
  #isTimerSet = false;
  /** Whether the timer was set for a leader that is down. */
  #endsAtOnce = false;
  readonly #postponement = new Postponement(HORIZON_TIMEOUTS);

  constructor(options: PacemakerOptions) {
    this.#options = options;
  }

  get view(): View {
    return this.#view;
  }

  /** The newest proof that a view has ended. */
  get end(): ViewEnd | null {
    return this.#viewEnd;
  }

  /** The last view whose end this replica can prove, by a quorum certificate or a quorum's time-outs. */
  get provenView(): View {
    return Math.max(this.#options.known().high?.view ?? 0, this.#viewEnd?.view ?? 0);
  }

  /**
   * Whether the previous view timed out and a quorum's time-out messages, with their highest certificates,
   * have arrived. A leader that proposes earlier may omit a block on which correct replicas are locked
   * (hotstuff.md 11.4).
   */
  get hasTimeoutQuorum(): boolean {
    const ended = this.#view - 1;
    if (this.#viewEnd?.view !== ended) return false;
    return this.#countTimeouts((view) => view >= ended) >= this.#options.faults.quorum;
  }

  /** Starts or cancels the view timer, which runs only while this replica is `waiting` for progress. */
  pace(waiting: boolean): void {
    const { port, timer, delay, faults } = this.#options;
    const endsAtOnce = waiting && this.#timedOutView < this.#view && this.#isLeaderDown(this.#view);
    if (waiting === this.#isTimerSet && endsAtOnce === this.#endsAtOnce) return;
    this.#isTimerSet = waiting;
    this.#endsAtOnce = endsAtOnce;
    if (!waiting) port.cancelTimer(timer);
    else if (endsAtOnce) port.setTimer(timer, 0);
    else port.setTimer(timer, delay * multiplierAfter(this.#failedViews, faults.n));
  }

  /** Enters the view after a certified one, and counts one failed view less, which shortens the time-out. */
  onCertificate(view: View): void {
    if (this.#enter(view + 1)) this.#failedViews = Math.max(0, this.#failedViews - 1);
  }

  /** Resets the time-out to its base value, because a commit shows that views complete in time. */
  onCommit(): void {
    this.#failedViews = 0;
  }

  /** Handles a verified proof that a quorum timed out in a view, and enters the following view. */
  onEnd(end: ViewEnd): void {
    if (end.view > (this.#viewEnd?.view ?? 0)) this.#viewEnd = end;
    if (!this.#enter(end.view + 1)) return;
    if (!this.#isLeaderDown(end.view)) this.#failedViews += 1;
    this.#options.onViewTimedOut();
  }

  /**
   * Called first when the view timer expires. Sets it again and returns true if the block of this view or its
   * parent is in transit.
   */
  prolongs(): boolean {
    const { transit, faults, port, timer, delay } = this.#options;
    if (this.#timedOutView >= this.#view || this.#isLeaderDown(this.#view)) return false;
    const stalled = this.#postponement.times * delay;
    const isInTransit = [this.#view - 1, this.#view]
      .map((view) => leaderOf(view, faults.n))
      .some((leader) => transit?.mayBeSending(leader) && !transit.isTrickling(leader, stalled));
    if (!this.#postponement.skips(isInTransit)) return false;
    port.setTimer(timer, delay);
    return true;
  }

  /** Handles expiry of the view timer: this replica gives up the current view. */
  onTimer(): void {
    this.#isTimerSet = false;
    this.#timeOut();
  }

  /**
   * Records a time-out message, whose certificate and vote the caller has already handled. Returns whether
   * the sender is in an older view.
   */
  onTimeout(from: ReplicaId, timeout: HotStuffTimeout): boolean {
    if (!this.#keep(from, timeout)) return timeout.view < this.#view;
    if (timeout.view > this.#timedOutView) this.#joinTimeouts();
    this.#combineTimeouts();
    return timeout.view < this.#view;
  }

  /** Restores the view after a restart. `view` is the last one in which this replica voted or timed out. */
  recover(view: View): void {
    this.#view = Math.max(this.#view, view);
  }

  #isLeaderDown(view: View): boolean {
    return this.#options.unheard.has(leaderOf(view, this.#options.faults.n));
  }

  #enter(view: View): boolean {
    if (view <= this.#view) return false;
    this.#view = view;
    this.#postponement.reset();
    this.pace(false);
    return true;
  }

  /** Keeps the time-outs of each replica's two highest views, and returns whether `timeout` was added. */
  #keep(from: ReplicaId, timeout: HotStuffTimeout): boolean {
    const newest = this.#timeouts.get(from);
    const earlierView = this.#earlierTimeouts.get(from)?.view ?? 0;
    if (timeout.view === newest?.view || timeout.view <= earlierView) return false;
    if (newest !== undefined) this.#earlierTimeouts.set(from, timeout.view < newest.view ? timeout : newest);
    if (timeout.view > (newest?.view ?? 0)) this.#timeouts.set(from, timeout);
    return true;
  }

  /**
   * If f + 1 replicas, and so a correct one, have timed out in the current view or a later one, moves to the
   * highest such view and times out there too.
   */
  #joinTimeouts(): void {
    const { faults } = this.#options;
    if (this.#countTimeouts((view) => view > this.#timedOutView) < faults.oneCorrect) return;
    const views = [...this.#timeouts.values()].map(({ view }) => view).sort((a, b) => b - a);
    const common = views[faults.oneCorrect - 1] ?? 0;
    if (common < this.#view || common <= this.#timedOutView) return;
    if (common > this.#view) {
      this.#view = common;
      this.pace(false);
    }
    this.#timeOut();
  }

  /**
   * Gives up the current view, and the previous view too if this replica cannot prove its end. A restart may
   * have lost the only proof, and a new proof may need this replica's share (hotstuff.md 7).
   */
  #timeOut(): void {
    const view = this.#view;
    this.#timedOutView = view;
    this.#options.onOwnTimeout(view);
    if (this.provenView < view - 1) this.#sendTimeout(view - 1);
    this.#sendTimeout(view);
  }

  #sendTimeout(view: View): void {
    const { self, instance, jobs, port, known } = this.#options;
    const current = this.#view;
    jobs.certify(timeoutClaim(instance, view), (result) => {
      if (result.type !== "certified" || current < this.#view) return;
      const timeout = new HotStuffTimeout({ view, ...known(), share: result.share });
      port.broadcast(timeout);
      this.onTimeout(self, timeout);
    });
  }

  /** Makes the missing proof for the current view, or else for the previous view, from a quorum's shares. */
  #combineTimeouts(): void {
    if (this.#isCombining) return;
    const { instance, jobs } = this.#options;
    const view = [this.#view, this.#view - 1].find((each) => each > this.provenView && this.#hasShares(each));
    if (view === undefined) return;
    this.#isCombining = true;
    const shares = [...this.#timeouts, ...this.#earlierTimeouts]
      .filter(([, timeout]) => timeout.view === view)
      .map(([signer, { share }]) => ({ signer, share }))
      .sort((a, b) => a.signer - b.signer);
    const release = (culprits: readonly ReplicaId[]): void => {
      for (const culprit of culprits) {
        this.#timeouts.delete(culprit);
        this.#earlierTimeouts.delete(culprit);
      }
    };
    jobs.combineFrom({ release }, timeoutClaim(instance, view), shares, (aggregate) => {
      this.#isCombining = false;
      if (aggregate !== null) this.onEnd({ view, aggregate });
      this.#combineTimeouts();
    });
  }

  /** Whether this replica holds a quorum's time-outs for exactly this view. */
  #hasShares(view: View): boolean {
    const isFor = (each: View): boolean => each === view;
    const count = this.#countTimeouts(isFor) + this.#countTimeouts(isFor, this.#earlierTimeouts);
    return count >= this.#options.faults.quorum;
  }

  #countTimeouts(matches: (view: View) => boolean, timeouts = this.#timeouts): number {
    let count = 0;
    for (const { view } of timeouts.values()) if (matches(view)) count += 1;
    return count;
  }
}
