import type { Members } from "../../agreement/agreement.ts";
import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId, View } from "../../kernel/ids.ts";
import { Challenge, Health, Reinstate, Rejoin, reinstateClaim } from "../../wire/peers/reinstatement.ts";
import type { Hash } from "../../wire/value.ts";
import { passOn, seedOf } from "../passing-on.ts";
import { BackOff } from "./back-off.ts";
import type { InstanceTable } from "./instances.ts";

export interface ReinstatementOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly hash: Hash;
  readonly instances: Pick<InstanceTable, "of">;
  /** The timer for repeating this replica's own `Rejoin`. */
  readonly rejoinTimer: TimerId;
  /** Base id of the back-off timers for grants: the timer for replica j is this id plus j. */
  readonly grantTimer: TimerId;
  readonly delay: Micros;
  /** Tells whether this replica's identity is admitted. Until it is, the replica cannot be a primary. */
  readonly members: Pick<Members, "ownSince" | "configuration">;
  /** Called when a dissemination instance (D-instance) moves to a view of its home, to reset its timeouts. */
  readonly granted: (instance: ReplicaId) => void;
  /** Joins the peers that complain about a D-instance's view. Returns false if there is nobody new to join. */
  readonly joinComplaints: (instance: ReplicaId) => boolean;
}

/**
 * Returns a dissemination instance (D-instance) to its home, the replica that was its first primary (DQBFT
 * paper, 3.2.5; dqbft.md 6).
 *
 * 1. While a substitute leads the instance, the home broadcasts `Rejoin`.
 * 2. Each peer sends the home a `Challenge`, which the home answers with `Health`.
 * 3. If the answer shows that the home has caught up, the peer signs and broadcasts a `Reinstate` vote.
 * 4. With f + 1 votes for one view, every replica moves directly to that view, whose primary is the home.
 *
 * Deviation: a replica that answers counts as healthy. dqbft.md 6 also looks for its votes, but in linear
 * protocols only collectors see votes. A replica that answers and does not vote costs one view change per
 * back-off period (dqbft.md H16).
 *
 * Deviation: a D-instance is not returned during a view change, although dqbft.md 6 allows that. The home may
 * be unable to open a view (a new subsystem may not vote before the instance has entered a view), and so may
 * the next primary. Each return to the home would then interrupt the search for a working primary, because
 * the time between returns doubles just as the view change timeout does.
 */
export class Reinstatement {
  readonly #options: ReinstatementOptions;
  readonly #rejoinBackOff: BackOff;
  /** For each home, the back-off that limits how often its instance is returned. Allocated on first use. */
  readonly #grants: (BackOff | null)[];
  #nonce = 0;
  /** The slot of the newest stable checkpoint. A home that has executed less has not caught up. */
  #stableSlot: SequenceNumber = 0;
  /** Replicas whose `Rejoin` is deferred, because their D-instance was in a view change when it arrived. */
  readonly #requesters = new Set<ReplicaId>();
  /** The nonce of the open challenge to each replica. */
  readonly #challenges = new Map<ReplicaId, number>();
  /** The newest `Reinstate` vote, by D-instance and signer. */
  readonly #votes = new Map<ReplicaId, Map<ReplicaId, Reinstate>>();
  /** D-instances that were returned to their homes and have not entered a view since. */
  readonly #awaitingFirstView = new Set<ReplicaId>();
  /** By D-instance: the newest view for which this replica has signed, or is signing, a `Reinstate` vote. */
  readonly #signedViews = new Map<ReplicaId, View>();
  /**
   * For each D-instance, the newest view whose f + 1 votes were relayed. The instance may never enter that
   * view.
   */
  readonly #relayedViews = new Map<ReplicaId, View>();

  constructor(options: ReinstatementOptions) {
    this.#options = options;
    const { port, delay, rejoinTimer, faults } = options;
    this.#rejoinBackOff = new BackOff(port, rejoinTimer, delay);
    this.#grants = new Array<null>(faults.n).fill(null);
  }

  /** Called when a D-instance leaves or enters a view. Sends or handles a `Rejoin` that is now due. */
  onView(instance: ReplicaId): void {
    this.#grants[instance]?.disturb();
    this.#backOffIfHomeFailed(instance);
    if (instance === this.#options.self) this.#rejoin();
    this.#handleRejoin(instance);
  }

  /**
   * Restarts the back-off of a reinstated home that failed to open its view, once a substitute has opened a
   * later view (dqbft.md H16).
   */
  #backOffIfHomeFailed(instance: ReplicaId): void {
    if (this.#isBetweenViews(instance) || !this.#awaitingFirstView.delete(instance)) return;
    if (this.#hasSubstitute(instance)) this.#grants[instance]?.start();
  }

  /** Handles the expiry of the rejoin timer or of a grant timer. */
  onTimer(timer: TimerId): void {
    const { rejoinTimer, grantTimer } = this.#options;
    if (timer !== rejoinTimer) return this.#grants[timer - grantTimer]?.onTimer();
    this.#rejoinBackOff.onTimer();
    this.#rejoin();
  }

  onRejoin(from: ReplicaId, _message: Rejoin): void {
    this.#requesters.add(from);
    this.#handleRejoin(from);
  }

  /**
   * Handles a pending `Rejoin` by challenging the home. The request is deferred until the instance has
   * entered a view.
   */
  #handleRejoin(instance: ReplicaId): void {
    if (!this.#requesters.has(instance) || this.#isBetweenViews(instance)) return;
    this.#requesters.delete(instance);
    if (!this.#mayGrant(instance)) return;
    if (instance === this.#options.self) return this.#sign(instance, this.#nextHomeView(instance));
    this.#nonce += 1;
    this.#challenges.set(instance, this.#nonce);
    this.#options.port.send(instance, new Challenge({ nonce: this.#nonce }));
  }

  /** Records the slot of a stable checkpoint. */
  onStable(seq: SequenceNumber): void {
    this.#stableSlot = Math.max(this.#stableSlot, seq);
  }

  /** Answers with `executed`, the last slot of the global order that this replica has executed. */
  onChallenge(from: ReplicaId, { nonce }: Challenge, executed: SequenceNumber): void {
    this.#options.port.send(from, new Health({ nonce, executed }));
  }

  onHealth(from: ReplicaId, { nonce, executed }: Health): void {
    if (this.#challenges.get(from) !== nonce) return;
    this.#challenges.delete(from);
    if (executed < this.#stableSlot || !this.#mayGrant(from)) return;
    this.#sign(from, this.#nextHomeView(from));
  }

  /** Handles a signed vote for a reinstatement, received from its signer or from a relay. */
  onReinstate(reinstate: Reinstate): void {
    const { instance, view, signer } = reinstate;
    const { n } = this.#options.faults;
    if (instance >= n || view % n !== 0 || view <= this.#newestView(instance)) return;
    const votes = this.#votes.get(instance) ?? new Map<ReplicaId, Reinstate>();
    this.#votes.set(instance, votes);
    if ((votes.get(signer)?.view ?? 0) >= view) return;
    votes.set(signer, reinstate);
    this.#countVotes(instance, view, votes);
  }

  /**
   * With f + 1 votes for a view, relays the votes so that the peers follow, and moves directly to that view.
   */
  #countVotes(instance: ReplicaId, view: View, votes: ReadonlyMap<ReplicaId, Reinstate>): void {
    const { self, faults, instances, granted, port, hash } = this.#options;
    const equal = [...votes.values()].filter((vote) => vote.view === view);
    if (equal.length < faults.oneCorrect) return;
    for (const vote of equal)
      passOn(port, { self, n: faults.n }, vote, seedOf(hash(reinstateClaim(vote).message)));
    this.#votes.delete(instance);
    this.#relayedViews.set(instance, view);
    this.#grant(instance).start();
    this.#awaitingFirstView.add(instance);
    instances.of(instance).suspect(view);
    granted(instance);
  }

  #sign(instance: ReplicaId, view: View): void {
    if ((this.#signedViews.get(instance) ?? 0) >= view) return this.#repeatVote(instance, view);
    this.#signedViews.set(instance, view);
    const { jobs, self, port } = this.#options;
    jobs.certify(reinstateClaim({ instance, view }), (result) => {
      if (result.type !== "certified") return;
      const reinstate = new Reinstate({ instance, view, signer: self, certificate: result.certificate });
      port.broadcast(reinstate);
      this.onReinstate(reinstate);
    });
  }

  /**
   * Broadcasts this replica's vote again. The home has repeated its request, so the vote may have been lost.
   * Or the missing voters have left the view, and are too few to end it. So this replica joins their
   * complaints, and the back-off limits the view changes that a faulty home can cause in this way.
   */
  #repeatVote(instance: ReplicaId, view: View): void {
    const own = this.#votes.get(instance)?.get(this.#options.self);
    if (own?.view === view) this.#options.port.broadcast(own);
    if (this.#options.joinComplaints(instance)) this.#grant(instance).start();
  }

  /**
   * Periodically requests this replica's D-instance until the replica leads it. The replica also votes for
   * itself, because with n = 2f + 1 and f silent replicas its peers alone are too few.
   */
  #rejoin(): void {
    const { self, port } = this.#options;
    const { ownSince, configuration } = this.#options.members;
    const leads = !this.#hasSubstitute(self) && !this.#isBetweenViews(self);
    if (leads || ownSince > configuration) return;
    if (this.#rejoinBackOff.running) return;
    this.#nonce += 1;
    port.broadcast(new Rejoin({ nonce: this.#nonce }));
    this.#rejoinBackOff.start();
    this.#requesters.add(self);
    this.#handleRejoin(self);
  }

  #mayGrant(instance: ReplicaId): boolean {
    if (!this.#hasSubstitute(instance) || this.#isBetweenViews(instance)) return false;
    const grant = this.#grants[instance];
    return grant === null || grant?.running === false;
  }

  #grant(instance: ReplicaId): BackOff {
    const { port, delay, grantTimer } = this.#options;
    const grant = this.#grants[instance] ?? new BackOff(port, grantTimer + instance, delay);
    this.#grants[instance] = grant;
    return grant;
  }

  #isBetweenViews(instance: ReplicaId): boolean {
    return !this.#options.instances.of(instance).active;
  }

  #hasSubstitute(instance: ReplicaId): boolean {
    return this.#options.instances.of(instance).view % this.#options.faults.n !== 0;
  }

  /** The higher of the instance's current view and the newest view whose votes were relayed. */
  #newestView(instance: ReplicaId): View {
    return Math.max(this.#options.instances.of(instance).view, this.#relayedViews.get(instance) ?? 0);
  }

  /** The next view in which the instance's home is the primary. */
  #nextHomeView(instance: ReplicaId): View {
    const { n } = this.#options.faults;
    return (Math.floor(this.#options.instances.of(instance).view / n) + 1) * n;
  }
}
