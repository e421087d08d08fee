import type { Jobs } from "@destiny/core/effects/jobs";
import type { Port } from "@destiny/core/effects/port";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import {
  COUNTER_MAX,
  type Digest,
  type InstanceId,
  type ReplicaId,
  type TimerId,
} from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { Blame } from "@destiny/core/ordering/suspicion/blame";
import { Duty, ITEMS_MAX, type Key } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch, WatchAccount } from "@destiny/core/ordering/suspicion/watch";
import type { Request } from "@destiny/core/wire/clients/request";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import type { Value } from "@destiny/core/wire/value";
import { AwaitedRequests } from "../shared/awaited-requests.ts";
import { fillerOf } from "./contribution.ts";
import type { Instances } from "./instances.ts";
import type { Round } from "./lane.ts";
import type { Rounds } from "./rounds.ts";

/**
 * A primary may fill this many windows of slots without proposing an awaited client request. After that the
 * request is overdue (`F_D` in dqbft.md 11).
 */
const CENSORSHIP_WINDOWS_MAX = 4;

export interface FailureDetectorOptions {
  readonly context: OrdererContext;
  readonly instances: Instances;
  readonly rounds: Rounds;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly timer: TimerId;
}

/**
 * Times what the primary of each instance must do: propose clients' requests, get its slots decided, and keep
 * up with the rounds of the other instances. A timeout leads to a complaint about the primary (rcc.md 5).
 */
export class FailureDetector {
  readonly blame: Blame;
  readonly #options: FailureDetectorOptions;
  readonly #watches: readonly Watch[];
  /** The awaited requests of each coordinator, allocated on first use. */
  readonly #awaitedRequests: (AwaitedRequests | null)[];
  /** The coordinator that is expected to propose each client's requests. */
  readonly #coordinators = new Map<Digest, ReplicaId>();
  /** For each instance, the round that it must decide before its timeout; 0 if it is not behind. */
  readonly #dueRounds: Round[];
  /** The value of `rounds.decidedGoal` when {@link lookAhead} last checked all instances. */
  #lastCheckedGoal: Round = 0;

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
    const { context, port, jobs, timer, instances } = options;
    const { self, faults, parameters, superior } = context;
    const behind = (): boolean => superior.behind;
    const { unheard, transit } = context;
    this.blame = new Blame({ self, faults, port, jobs, timer, parameters, behind, unheard, transit });
    this.#watches = instances.all.map((agreement, instance) =>
      this.blame.watch({
        instance,
        agreement,
        period: parameters.disseminationWindow,
        help: (duty, key) => this.#onHalfTimeout(instance, duty, key),
      }),
    );
    this.#awaitedRequests = instances.all.map(() => null);
    this.#dueRounds = instances.all.map(() => 0);
  }

  /** The statistics of the instance's watch, for status reports. */
  account(instance: InstanceId): WatchAccount {
    return this.#watch(instance).account;
  }

  /** Called when an instance returns to its original primary. Tells the instance's watch. */
  reinstated(instance: ReplicaId): void {
    this.#watch(instance).reinstated();
  }

  /** Joins the peers that complain about an instance. Returns false if there is nobody new to join. */
  joinComplaints(instance: ReplicaId): boolean {
    return this.#watch(instance).joinComplaints();
  }

  expect({ client, timestamp }: Request, coordinator: ReplicaId): void {
    const before = this.#coordinators.get(client);
    if (before !== undefined && before !== coordinator) this.served(client, COUNTER_MAX);
    if (!this.#coordinators.has(client) && this.#coordinators.size >= ITEMS_MAX) return;
    this.#coordinators.set(client, coordinator);
    this.#awaitedRequestsOf(coordinator).expect(client, timestamp);
  }

  served(client: Digest, timestamp: number): void {
    const coordinator = this.#coordinators.get(client);
    if (coordinator === undefined) return;
    const awaited = this.#awaitedRequestsOf(coordinator);
    awaited.served(client, timestamp);
    if (!awaited.expects(client)) this.#coordinators.delete(client);
  }

  onProposed(instance: ReplicaId, value: Value): void {
    if (fillerOf(value) !== null) return;
    this.#awaitedRequests[instance]?.onProposed(requestsOf(value, this.#options.context.hash));
  }

  onExecuted(instance: ReplicaId, value: Value): void {
    this.#awaitedRequests[instance]?.onExecuted(requestsOf(value, this.#options.context.hash));
  }

  /** Restarts the waits of an instance that has entered a view. */
  onEntered(instance: ReplicaId): void {
    const watch = this.#watch(instance);
    watch.follow();
    watch.stopAll(Duty.Proposal);
    this.#awaitedRequests[instance]?.restart();
    this.updateStopwatches(instance);
  }

  /** Updates an instance's stopwatches after an event of the instance. */
  updateStopwatches(instance: ReplicaId): void {
    const { instances, context } = this.#options;
    const watch = this.#watch(instance);
    watch.follow();
    const { known, low } = instances.of(instance);
    const isFull = known >= low + proposalWindowOf(context.parameters.disseminationWindow);
    if (isFull || !instances.isHome(instance)) watch.pause(Duty.Proposal);
    else watch.resume(Duty.Proposal);
    if (isFull) watch.pause(Duty.Fill);
    else watch.resume(Duty.Fill);
    this.#timeLaggingInstance(instance);
  }

  /** If a later round was decided, starts timing the instances that have not reached it. */
  lookAhead(): void {
    const { decidedGoal } = this.#options.rounds;
    if (decidedGoal === this.#lastCheckedGoal) return;
    this.#lastCheckedGoal = decidedGoal;
    for (const instance of this.#dueRounds.keys()) this.#timeLaggingInstance(instance);
  }

  /**
   * Times an instance that lags. Once any instance has decided something to execute in a round, every
   * instance must decide that round before a timeout, with a batch or with an empty filler.
   */
  #timeLaggingInstance(instance: ReplicaId): void {
    const { rounds } = this.#options;
    const { round } = rounds.lane(instance).decided;
    const due = this.#dueRounds[instance] ?? 0;
    const watch = this.#watch(instance);
    if (due > 0 && round <= due) return;
    if (due > 0) watch.stop(Duty.Fill);
    const next = round <= rounds.decidedGoal ? rounds.decidedGoal : 0;
    this.#dueRounds[instance] = next;
    if (next > 0) watch.start(Duty.Fill);
  }

  /**
   * Called at half of a timeout: forwards a client's requests to the primary, or pulls undecided slots from
   * peers.
   */
  #onHalfTimeout(instance: ReplicaId, duty: Duty, key: Key): void {
    const { context, instances } = this.#options;
    if (duty === Duty.Proposal) {
      if (!context.superior.forward(String(key))) this.served(String(key), COUNTER_MAX);
      return;
    }
    if (duty === Duty.Decision) instances.of(instance).pursue(instances.of(instance).known);
  }

  #awaitedRequestsOf(coordinator: ReplicaId): AwaitedRequests {
    const found = this.#awaitedRequests[coordinator] ?? null;
    if (found !== null) return found;
    const { context, rounds } = this.#options;
    const { hash, parameters } = context;
    const made = new AwaitedRequests(
      this.#watch(coordinator),
      CENSORSHIP_WINDOWS_MAX * parameters.disseminationWindow,
    );
    this.#awaitedRequests[coordinator] = made;
    for (const value of rounds.lane(coordinator).values()) {
      if (fillerOf(value) === null) made.onProposed(requestsOf(value, hash));
    }
    return made;
  }

  #watch(instance: InstanceId): Watch {
    return present(this.#watches[instance], "the instance must exist in this cluster");
  }
}
