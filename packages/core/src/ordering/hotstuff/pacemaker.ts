import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import { multiplierAfter } from "../../kernel/doublings.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { InstanceId, Micros, ReplicaId, TimerId, View } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { Certificate, Vote } from "../../wire/messages.ts";
import { timeoutClaim } from "./claims.ts";
import { HotStuffTimeout, leaderOf, type ViewEnd } from "./messages.ts";

export interface PacemakerOptions {
  readonly self: ReplicaId;
  readonly instance: InstanceId;
  readonly faults: FaultModel;
  readonly port: Port;
  readonly jobs: Jobs;
  readonly timer: TimerId;
  /** Base time-out of a view. It doubles after views that time out. */
  readonly delay: Micros;
  /** Replicas presumed down. A view that one of them leads times out at once. */
  readonly unheard: ReadonlySet<ReplicaId>;
  /**
   * Called when this replica times out in a view. The replica must never vote in that view again, even after
   * a restart.
   */
  readonly givingUp: (view: View) => void;
  /** The highest certificate and the last vote, which this replica's time-out message carries. */
  readonly known: () => { readonly high: Certificate | null; readonly vote: Vote | null };
  /** Called when a proof of a quorum's time-outs moves this replica to a later view. */
  readonly gaveUp: () => void;
}

/**
 * Advances the view: on a quorum certificate normally, on a quorum of time-outs otherwise (hotstuff.md 7).
 */
export class Pacemaker {
  readonly #options: PacemakerOptions;
  #view: View = 1;
  #end: ViewEnd | null = null;
  /** The newest time-out message of each replica, including this one. */
  readonly #timeouts = new Map<ReplicaId, HotStuffTimeout>();
  /** The last view in which this replica timed out. */
  #givenUp: View = 0;
  /** The view whose time-out shares are being combined; 0 if there is none. */
  #combining: View = 0;
  #failures = 0;
  #timing = false;

  constructor(options: PacemakerOptions) {
    this.#options = options;
  }

  get view(): View {
    return this.#view;
  }

  /** The newest proof that a view has ended. */
  get end(): ViewEnd | null {
    return this.#end;
  }

  /**
   * Whether the previous view timed out and a quorum's time-out messages, with their highest certificates,
   * have arrived. A leader that proposes earlier may omit a block on which correct replicas are locked
   * (hotstuff.md 11.4).
   */
  get isInformed(): boolean {
    const ended = this.#view - 1;
    if (this.#end?.view !== ended) return false;
    return this.#count((view) => view >= ended) >= this.#options.faults.quorum;
  }

  /** Starts or cancels the view timer, which runs only while this replica is `waiting` for progress. */
  pace(waiting: boolean): void {
    const { port, timer, delay, faults } = this.#options;
    if (waiting === this.#timing) return;
    this.#timing = waiting;
    if (!waiting) port.cancelTimer(timer);
    else if (this.#givenUp < this.#view && this.#lacksLeader(this.#view)) port.setTimer(timer, 0);
    else port.setTimer(timer, delay * multiplierAfter(this.#failures, faults.n));
  }

  /** Enters the view after a certified one, and counts one failed view less, which shortens the time-out. */
  onCertificate(view: View): void {
    if (this.#enter(view + 1)) this.#failures = Math.max(0, this.#failures - 1);
  }

  /** Resets the time-out to its base value, because a commit shows that views complete in time. */
  onCommit(): void {
    this.#failures = 0;
  }

  /** Handles a verified proof that a quorum timed out in a view, and enters the following view. */
  onEnd(end: ViewEnd): void {
    if (end.view > (this.#end?.view ?? 0)) this.#end = end;
    if (!this.#enter(end.view + 1)) return;
    if (!this.#lacksLeader(end.view)) this.#failures += 1;
    this.#options.gaveUp();
  }

  /** Handles expiry of the view timer: this replica gives up the current view. */
  expire(): void {
    this.#timing = false;
    this.#giveUp();
  }

  /**
   * Records a time-out message, whose certificate and vote the caller has already handled. Returns whether
   * the sender is in an older view.
   */
  onTimeout(from: ReplicaId, timeout: HotStuffTimeout): boolean {
    if (timeout.view <= (this.#timeouts.get(from)?.view ?? 0)) return timeout.view < this.#view;
    this.#timeouts.set(from, timeout);
    if (timeout.view > this.#givenUp) this.#follow();
    this.#prove(timeout.view);
    return timeout.view < this.#view;
  }

  /** Restores the view after a restart. `view` is the last one in which this replica voted or timed out. */
  recover(view: View): void {
    this.#view = Math.max(this.#view, view);
  }

  #lacksLeader(view: View): boolean {
    return this.#options.unheard.has(leaderOf(view, this.#options.faults.n));
  }

  #enter(view: View): boolean {
    if (view <= this.#view) return false;
    this.#view = view;
    this.pace(false);
    return true;
  }

  /**
   * If f + 1 replicas, and so a correct one, have timed out in the current view or a later one, moves to the
   * highest such view and times out there too.
   */
  #follow(): void {
    const { faults } = this.#options;
    if (this.#count((view) => view > this.#givenUp) < faults.oneCorrect) return;
    const views = [...this.#timeouts.values()].map(({ view }) => view).sort((a, b) => b - a);
    const common = views[faults.oneCorrect - 1] ?? 0;
    if (common < this.#view || common <= this.#givenUp) return;
    if (common > this.#view) {
      this.#view = common;
      this.pace(false);
    }
    this.#giveUp();
  }

  #giveUp(): void {
    const { self, instance, jobs, port, givingUp, known } = this.#options;
    const view = this.#view;
    this.#givenUp = view;
    givingUp(view);
    jobs.certify(timeoutClaim(instance, view), (result) => {
      if (result.type !== "certified" || view < this.#view) return;
      const timeout = new HotStuffTimeout({ view, ...known(), share: result.share });
      port.broadcast(timeout);
      this.onTimeout(self, timeout);
    });
  }

  #prove(view: View): void {
    const { instance, faults, jobs, port } = this.#options;
    if (view < this.#view || this.#combining === view) return;
    if (this.#count((each) => each === view) < faults.quorum) return;
    this.#combining = view;
    const shares = [...this.#timeouts]
      .filter(([, timeout]) => timeout.view === view)
      .map(([signer, { share }]) => ({ signer, share }))
      .sort((a, b) => a.signer - b.signer);
    jobs.combine(timeoutClaim(instance, view), shares, (result) => {
      this.#combining = 0;
      if (result.type !== "combined") return;
      for (const culprit of result.culprits) {
        port.report(culprit, Misbehaviour.BadShare);
        this.#timeouts.delete(culprit);
      }
      if (result.aggregate !== null) this.onEnd({ view, aggregate: result.aggregate });
      else this.#prove(view);
    });
  }

  #count(matches: (view: View) => boolean): number {
    let count = 0;
    for (const { view } of this.#timeouts.values()) if (matches(view)) count += 1;
    return count;
  }
}
