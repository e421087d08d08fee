import type { ReplicaId, SequenceNumber, View } from "../../kernel/ids.ts";
import type { Contradiction } from "../../wire/peers/contradiction.ts";
import { Complaint, complaintClaim } from "../../wire/peers/suspicion.ts";
import { passOn } from "../passing-on.ts";
import { Complaints } from "./complaints.ts";
import { Excuse } from "./excuse.ts";
import { Patience } from "./patience.ts";
import { Duty, type Key, Stopwatches } from "./stopwatches.ts";
import type { WatchContext, WatchOptions } from "./watch-options.ts";

/** The statistics of a watch since the start, for status reports. */
export interface WatchAccount {
  /** Number of views entered, excluding view 0. */
  readonly viewChanges: number;
  /** Number of view changes that made the instance's original primary (that of view 0) the primary again. */
  readonly reinstatements: number;
  /** Number of views about which this replica has complained. */
  readonly complaints: number;
  /** The replicas with an unexpired complaint about the current view or a later one. */
  readonly complainers: readonly ReplicaId[];
}

const DUTIES: readonly Duty[] = Object.values(Duty);
/** Replicas forward a request to a busy primary in turns, this many timeouts apart. */
const TURN_TIMEOUTS = 4;

/**
 * The failure detector for one instance (dqbft.md 8). Stopwatches time the duties of the primary. When one
 * expires, this replica signs and broadcasts a complaint about the view. With complaints of f + 1 replicas,
 * it relays them and leaves the view (dqbft.md H24).
 *
 * {@link follow}, {@link receive}, {@link convict} and {@link tick} use the instance, so they must not be
 * called from the instance's own callbacks. The other methods may be called from there.
 */
export class Watch {
  readonly #options: WatchOptions;
  readonly #context: WatchContext;
  /**
   * The stopwatches of each duty, allocated on first use because most duties of most instances are never
   * used.
   */
  readonly #stopwatchesByDuty: (Stopwatches | null)[] = DUTIES.map(() => null);
  readonly #complaints = new Complaints();
  readonly #backOff: Patience;
  readonly #excuse = new Excuse();
  /** The instance's view and `active` flag at the last {@link follow}. */
  #view: View = 0;
  #active = true;
  /** The undecided slot that the stopwatch of `Duty.Decision` times; 0 if there is none. */
  #awaitedSlot = 0;
  /** The latest view whose primary was seen to violate the protocol; -1 if none. */
  #accusedView: View = -1;
  /** The latest view in which a replica complained, even if the complaint has expired; -1 if none. */
  #disputedView: View = -1;
  /** The view that {@link complainOnce} reported as slow, for the next tick; -1 if there is none. */
  #slowView: View = -1;
  /**
   * For this many more ticks, any wait causes a complaint, because the connection to the primary has closed.
   */
  #disconnectedTicks = 0;
  /**
   * The proof of equivocation that made this replica leave a view, resent for replicas that are still in that
   * view.
   */
  #proof: Contradiction | null = null;
  /**
   * This replica's latest complaint, and (`#signingView`) the view of a complaint that is being signed, or
   * -1.
   */
  #ownComplaint: Complaint | null = null;
  #signingView: View = -1;
  /** Ticks until the complaint is broadcast again. */
  #ticksUntilRepeat = 0;
  /** The latest view whose complaints this replica has relayed. */
  #relayedView: View = -1;
  readonly #counts = { viewChanges: 0, reinstatements: 0, complaints: 0 };

  constructor(options: WatchOptions, context: WatchContext) {
    this.#options = options;
    this.#context = context;
    this.#backOff = new Patience(context.faults.n, options.period);
  }

  /** The back-off factor by which this instance's timeouts and slot limits are currently multiplied. */
  get multiplier(): number {
    return this.#backOff.multiplier;
  }

  /** The counts of view changes, reinstatements and complaints, and who complains of the current view. */
  get account(): WatchAccount {
    const complainers = this.#complaints.from(this.#options.agreement.view).map(({ signer }) => signer);
    return { ...this.#counts, complainers };
  }

  /**
   * Whether the watch needs ticks: a wait is running, a complaint is unexpired or about to be made, a view
   * change is under way, or the timeouts have yet to shrink.
   */
  get busy(): boolean {
    if (this.#complaints.hasAny || !this.#active) return true;
    if (this.#slowView === this.#view) return true;
    if (this.#disconnectedTicks > 0 || this.multiplier > 1) return true;
    return this.#accusedView === this.#view || this.#isWaiting;
  }

  get #isWaiting(): boolean {
    return this.#stopwatchesByDuty.some((duty) => duty?.running === true);
  }

  get #leaders(): readonly ReplicaId[] {
    return this.#options.leaders?.() ?? [this.#options.agreement.primary];
  }

  /** Complains without a timeout if the peer whose connection has closed leads this view. */
  onLinkDown(peer: ReplicaId): void {
    this.follow();
    if (!this.#leaders.includes(peer)) return;
    this.#ticksUntilRepeat = 0;
    if (this.#options.mayRest !== true || this.#isWaiting) this.#complain();
    else this.#disconnectedTicks = this.#context.ticks(Duty.Decision);
    this.#context.arm();
  }

  /**
   * Starts a wait, unless it is running already. The wait expires at the duty's timeout, or once
   * {@link count} has counted `slotsMax` slots, times the multiplier (dqbft.md H23).
   */
  start(duty: Duty, key: Key = 0, slotsMax: number = Number.POSITIVE_INFINITY): void {
    this.#stopwatchesOf(duty).start(key, slotsMax);
    if (this.#disconnectedTicks > 0) this.#complainIfDisconnected();
    this.#context.arm();
  }

  /** Ends a wait. */
  stop(duty: Duty, key: Key = 0): void {
    this.#stopwatchesByDuty[duty]?.stop(key);
  }

  /** Ends all waits of the duty. */
  stopAll(duty: Duty): void {
    this.#stopwatchesByDuty[duty]?.stopAll();
  }

  /** Gives all waits of the duty their full timeout again. */
  restart(duty: Duty): void {
    this.#stopwatchesByDuty[duty]?.restart();
  }

  /**
   * Stops the duty's clock and keeps its elapsed time. Used while the window is full, when even a correct
   * primary cannot propose (dqbft.md H23).
   */
  pause(duty: Duty): void {
    this.#stopwatchesOf(duty).paused = true;
  }

  resume(duty: Duty): void {
    // Orderers call this after most events, and arming an idle timer examines the watches of all instances.
    if (!this.#stopwatchesOf(duty).paused) return;
    this.#stopwatchesOf(duty).paused = false;
    this.#context.arm();
  }

  /**
   * Counts slots in which the primary could have proposed an awaited item. They count towards the slot limit
   * of each wait, even while the duty is paused.
   */
  count(duty: Duty, slots = 1): void {
    this.#stopwatchesByDuty[duty]?.count(slots);
  }

  /**
   * Records that the primary of this view violated the protocol. If that view is current, the next tick
   * complains without waiting for a timeout.
   */
  accuse(view: View): void {
    this.#accusedView = Math.max(this.#accusedView, view);
    this.#context.arm();
  }

  /**
   * Complains that the current primary is too slow. The complaint expires unless this method is called again,
   * which makes the next tick renew it.
   */
  complainOnce(): void {
    if (!this.#active || this.#options.agreement.view !== this.#view) return;
    const view = this.#lastFailedView;
    if (this.#ownComplaint?.view === view) this.#slowView = this.#view;
    else this.#sign(view, this.#options.agreement.decided);
    this.#context.arm();
  }

  /**
   * Handles proof that the current primary signed two proposals for one slot. This replica relays the proof
   * and leaves the view at once, as does every receiver (DQBFT paper, 4.2). Proofs for other views are
   * ignored, because a primary could otherwise end views that no replica has entered.
   */
  convict(proof: Contradiction): void {
    const { agreement } = this.#options;
    if (proof.view !== agreement.view) return;
    this.#proof = proof;
    this.#relayProof(proof);
    agreement.suspect(proof.view + 1);
    this.follow();
    this.#context.arm();
  }

  /** Complains until the view ends if anybody has complained in it. Returns whether this call began that. */
  joinComplaints(): boolean {
    const { view } = this.#options.agreement;
    if (this.#disputedView !== view || this.#accusedView >= view) return false;
    this.accuse(view);
    return true;
  }

  /** Resets the timeouts. Called when the instance returns to its original primary. */
  reinstated(): void {
    this.#backOff.reset();
  }

  /**
   * Updates the watch from the instance's view and progress. Must be called after every event of the
   * instance.
   */
  follow(): void {
    const { view, active, decided, known } = this.#options.agreement;
    if (view !== this.#view || active !== this.#active) this.#onViewOrStateChanged(view, active);
    this.#backOff.progress(decided, this.#complaints.hasAny);
    const awaited = known > decided ? decided + 1 : 0;
    if (awaited === this.#awaitedSlot) return;
    this.stop(Duty.Decision, this.#awaitedSlot);
    this.#awaitedSlot = awaited;
    if (awaited > 0) this.start(Duty.Decision, awaited);
  }

  /** Handles an authenticated complaint about this instance, received from its signer or from a relay. */
  receive(complaint: Complaint): void {
    const { agreement, period } = this.#options;
    if (complaint.view < agreement.view || agreement.decided - complaint.decided > period) return;
    this.#disputedView = agreement.view;
    this.#complaints.store(complaint, this.#complaintLifetime);
    this.#leaveIfEnoughComplain();
    this.#context.arm();
  }

  /** Called by {@link Blame} on every tick. The stopwatches do not run while this replica is behind. */
  tick(behind: boolean): void {
    this.follow();
    this.#complaints.tick();
    this.#disconnectedTicks = Math.max(0, this.#disconnectedTicks - 1);
    if (!this.#active) return this.#complain();
    let expired = this.#slowView === this.#view;
    this.#slowView = -1;
    const { agreement, isUrgent } = this.#options;
    const isExcused =
      this.#isWaiting && !isUrgent && this.#excuse.holds(this.#context, agreement, this.#leaders);
    if (!behind) for (const duty of DUTIES) expired = this.#tickDuty(duty, isExcused) || expired;
    this.#backOff.tick(this.#context.ticks(Duty.Decision));
    if (behind || !(expired || this.#accusedView === this.#view)) return;
    this.#complain();
  }

  /** Only asks for a signature, so it may run inside a callback of the instance. */
  #complainIfDisconnected(): void {
    const { primary, decided } = this.#options.agreement;
    this.#disconnectedTicks = 0;
    if (this.#context.unheard.has(primary)) this.#sign(this.#lastFailedView, decided);
  }

  #tickDuty(duty: Duty, isExcused: boolean): boolean {
    const stopwatches = this.#stopwatchesByDuty[duty] ?? null;
    if (stopwatches === null) return false;
    stopwatches.tick(isExcused);
    const { self, faults, ticks } = this.#context;
    const turn =
      duty === Duty.Proposal ? (self + faults.n - 1 - this.#options.agreement.primary) % faults.n : 0;
    const { expired, halfway } = stopwatches.findOverdue(
      ticks(duty),
      this.multiplier,
      1 + TURN_TIMEOUTS * turn,
    );
    if (expired || halfway.length > 0) this.#backOff.disturb();
    for (const key of halfway) this.#options.help(duty, key);
    return expired;
  }

  /**
   * Signs a new complaint, or repeats the current one before it expires at the peers. During a view change
   * the replica keeps complaining about the view that it left: peers that were disconnected may still be in
   * that view and need this complaint to reach f + 1.
   */
  #complain(): void {
    const { instance, agreement, period } = this.#options;
    const view = this.#lastFailedView;
    const own = this.#ownComplaint;
    // Peers join a primary's complaint about itself only if it names the last slot that they know.
    // That also holds for a coordinator that has left the view of its own instance.
    const lagMax = (agreement.active ? agreement.primary : instance) === this.#context.self ? 0 : period / 2;
    const stale = own === null || own.view !== view || agreement.decided - own.decided > lagMax;
    if (stale) return this.#sign(view, agreement.decided);
    this.#ticksUntilRepeat -= 1;
    if (this.#ticksUntilRepeat <= 0) this.#broadcastComplaint(own);
  }

  /** The view to abandon: the current view or, during a view change, the view before the target. */
  get #failedView(): View {
    const { view, active } = this.#options.agreement;
    return active ? view : view - 1;
  }

  /**
   * The view to complain about: `#failedView`, or the last of the directly following views whose primaries
   * are all down. Once `f + 1` replicas agree, one view change skips these views instead of timing out in
   * each. A replica that misses more than f peers is itself disconnected, and skips no views.
   */
  get #lastFailedView(): View {
    const { active, primary } = this.#options.agreement;
    const { unheard, faults } = this.#context;
    if (unheard.size > faults.f) return this.#failedView;
    const next = active ? primary + 1 : primary;
    let skipped = 0;
    while (unheard.has((next + skipped) % faults.n)) skipped += 1;
    return this.#failedView + skipped;
  }

  #sign(view: View, decided: SequenceNumber): void {
    if (this.#signingView === view) return;
    this.#signingView = view;
    const about = { instance: this.#options.instance, view, decided };
    this.#context.jobs.certify(complaintClaim(about), (result) => {
      if (this.#signingView === view) this.#signingView = -1;
      if (result.type !== "certified" || this.#lastFailedView !== view) return;
      if (this.#options.agreement.active && this.#ownComplaint?.view !== view) this.#counts.complaints += 1;
      this.#ownComplaint = new Complaint({
        ...about,
        signer: this.#context.self,
        signature: result.certificate,
      });
      this.#broadcastComplaint(this.#ownComplaint);
    });
  }

  #broadcastComplaint(complaint: Complaint): void {
    this.#ticksUntilRepeat = Math.max(1, Math.floor(this.#complaintLifetime / 2));
    this.#context.port.broadcast(complaint);
    if (this.#proof?.view === this.#failedView) this.#relayProof(this.#proof);
    this.receive(complaint);
  }

  #relayProof(proof: Contradiction): void {
    const { self, faults, port } = this.#context;
    passOn(port, { self, n: faults.n }, proof, proof.view * faults.n + self);
  }

  /**
   * Leaves the view once f + 1 replicas complain, and first relays their complaints so that the peers follow
   * (dqbft.md H24). Complaints about later views also count, but the replica moves only past the lowest view
   * named.
   */
  #leaveIfEnoughComplain(): void {
    const { agreement } = this.#options;
    const complaints = this.#complaints.from(agreement.view);
    if (complaints.length < this.#context.faults.oneCorrect) return;
    const lowest = Math.min(...complaints.map(({ view }) => view));
    if (this.#relayedView < lowest) {
      this.#relayedView = lowest;
      const { self, faults, port } = this.#context;
      for (const complaint of complaints) {
        passOn(port, { self, n: faults.n }, complaint, complaint.view * faults.n + complaint.signer);
      }
    }
    agreement.suspect(lowest + 1);
    this.follow();
  }

  /** Records a new view or state of the instance. Entering a view restarts all stopwatches. */
  #onViewOrStateChanged(view: View, active: boolean): void {
    this.#complaints.discardBelow(view);
    this.#view = view;
    this.#active = active;
    this.#disconnectedTicks = 0;
    this.#context.arm();
    if (!active) return;
    for (const duty of this.#stopwatchesByDuty) duty?.restart();
    if (view > 0) this.#onEntered(view);
  }

  #onEntered(view: View): void {
    this.#backOff.grow();
    this.#counts.viewChanges += 1;
    if (view % this.#context.faults.n === 0) this.#counts.reinstatements += 1;
  }

  /** Lifetime of a complaint in ticks: one timeout plus the current tick. */
  get #complaintLifetime(): number {
    return this.#context.ticks(Duty.Decision) * this.multiplier + 1;
  }

  #stopwatchesOf(duty: Duty): Stopwatches {
    const made = this.#stopwatchesByDuty[duty] ?? new Stopwatches();
    this.#stopwatchesByDuty[duty] = made;
    return made;
  }
}
