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
  /** How long a view may take; doubles with views that end without a block. */
  readonly delay: Micros;
  /** Replicas that seem to be down: nobody waits for their blocks. */
  readonly unheard: ReadonlySet<ReplicaId>;
  /** The replica gives up this view: it must not vote in it any more, not even after a restart. */
  readonly givingUp: (view: View) => void;
  /** What the others should know when this replica gives up a view. */
  readonly known: () => { readonly high: Certificate | null; readonly vote: Vote | null };
  /** A view has ended without a certificate. */
  readonly gaveUp: () => void;
}

/** Brings replicas through the views: by certificates while all goes well, by time-outs otherwise (hotstuff.md 7). */
export class Pacemaker {
  readonly #options: PacemakerOptions;
  #view: View = 1;
  #end: ViewEnd | null = null;
  /** The newest time-out of each replica, our own too. */
  readonly #timeouts = new Map<ReplicaId, HotStuffTimeout>();
  /** The last view that this replica has given up. */
  #givenUp: View = 0;
  /** The view whose end is being proven. */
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
   * Whether enough replicas have said what they know since the last view was given up. A leader that proposes before may leave out a
   * block on which correct replicas are locked (hotstuff.md 11.4).
   */
  get isInformed(): boolean {
    const ended = this.#view - 1;
    if (this.#end?.view !== ended) return false;
    return this.#count((view) => view >= ended) >= this.#options.faults.quorum;
  }

  /** Runs the timer while something is waited for, and only then. */
  pace(waiting: boolean): void {
    const { port, timer, delay, faults } = this.#options;
    if (waiting === this.#timing) return;
    this.#timing = waiting;
    if (!waiting) port.cancelTimer(timer);
    else if (this.#givenUp < this.#view && this.#lacksLeader(this.#view)) port.setTimer(timer, 0);
    else port.setTimer(timer, delay * multiplierAfter(this.#failures, faults.n));
  }

  /** A quorum voted in this view: the next one has begun. */
  onCertificate(view: View): void {
    if (this.#enter(view + 1)) this.#failures = Math.max(0, this.#failures - 1);
  }

  /** Blocks were committed: the time is long enough. */
  onCommit(): void {
    this.#failures = 0;
  }

  /** A quorum has given up this view, as the signatures prove. */
  onEnd(end: ViewEnd): void {
    if (end.view > (this.#end?.view ?? 0)) this.#end = end;
    if (!this.#enter(end.view + 1)) return;
    if (!this.#lacksLeader(end.view)) this.#failures += 1;
    this.#options.gaveUp();
  }

  /** A view has taken too long. */
  expire(): void {
    this.#timing = false;
    this.#giveUp();
  }

  /** What it says of certificates and votes was looked at before. Whether the sender is in an older view. */
  onTimeout(from: ReplicaId, timeout: HotStuffTimeout): boolean {
    if (timeout.view <= (this.#timeouts.get(from)?.view ?? 0)) return timeout.view < this.#view;
    this.#timeouts.set(from, timeout);
    if (timeout.view > this.#givenUp) this.#follow();
    this.#prove(timeout.view);
    return timeout.view < this.#view;
  }

  /** After a restart: the replica had come to this view at least, and had voted or given up in it. */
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

  /** As many as hold a correct replica's time-out are in this view or a later one, or have given it up: so does this replica. */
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
