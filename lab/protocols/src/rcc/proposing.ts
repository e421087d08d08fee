import type { Standing } from "@destiny/core/agreement/agreement";
import type { Port } from "@destiny/core/effects/port";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { Assignments } from "@destiny/core/ordering/dqbft/assignments";
import { Submissions } from "@destiny/core/ordering/dqbft/submissions";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { ASSIGNMENTS_MAX } from "@destiny/core/wire/peers/assignments";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import type { Value } from "@destiny/core/wire/value";
import { encodeFiller, FILLED_ROUNDS_MAX } from "./contribution.ts";
import type { Instances } from "./instances.ts";
import type { Rounds } from "./rounds.ts";

/**
 * Rounds that a substitute primary skips in advance with one filler after the instance's first view change.
 * The number doubles with each further view change, at most `PAUSE_DOUBLINGS_MAX` times.
 */
const PAUSE_ROUNDS = 16;
const PAUSE_DOUBLINGS_MAX = 5;

export interface ProposingOptions {
  readonly context: OrdererContext;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  readonly instances: Instances;
  readonly rounds: Rounds;
}

/**
 * Makes this replica's proposals: batches in its own instance, and fillers (values without commands) for
 * rounds that would otherwise block execution (rcc.md 3).
 */
export class Proposing {
  readonly submissions: Submissions = new Submissions();
  readonly #options: ProposingOptions;
  /** The clients' reassignment requests that this replica must propose. */
  readonly #reassignments: Assignments;
  /** The slot of the last batch that this replica proposed. */
  #lastBatch: SequenceNumber = 0;
  /** Other replicas' instances in which this replica is currently the substitute primary. */
  readonly #ledAsSubstitute = new Set<ReplicaId>();
  /** Instances that a substitute leads. The replicas with these ids cannot propose clients' commands. */
  readonly #ledBySubstitute = new Set<ReplicaId>();

  constructor(options: ProposingOptions) {
    this.#options = options;
    this.#reassignments = new Assignments(options.context.superior);
  }

  get away(): readonly ReplicaId[] {
    return [...this.#ledBySubstitute].sort((a, b) => a - b);
  }

  /** Whether this replica may propose commands. */
  get maySubmit(): boolean {
    const { self } = this.#options.context;
    return !this.#ledBySubstitute.has(self) && this.#mayPropose(self);
  }

  /** Whether all batches that this replica proposed have executed. */
  get idle(): boolean {
    return this.#options.rounds.lane(this.#options.context.self).cut >= this.#lastBatch;
  }

  submit(value: Value): void {
    this.#lastBatch = this.#propose(this.#options.context.self, value);
    this.submissions.add(this.#lastBatch, value);
  }

  /**
   * Proposes fillers in this replica's instance, to reach the round of the other instances or to move
   * clients. If commands are waiting, the last round is left for them. Returns whether a filler was proposed.
   */
  fillOwn(waiting: boolean): boolean {
    const { self } = this.#options.context;
    return (
      !this.#ledBySubstitute.has(self) && this.#proposeFillers(self, { left: waiting ? 1 : 0, pause: 0 })
    );
  }

  /**
   * Proposes fillers as a substitute. They cover extra rounds in advance, so that execution does not wait for
   * the instance in every round. Returns whether a filler was proposed.
   */
  fillOthers(): boolean {
    let filled = false;
    for (const instance of this.#ledAsSubstitute) {
      const { count } = this.#options.instances.of(instance).standing;
      const doublings = Math.min(Math.max(0, count - 1), PAUSE_DOUBLINGS_MAX);
      filled = this.#proposeFillers(instance, { left: 0, pause: PAUSE_ROUNDS * 2 ** doublings }) || filled;
    }
    return filled;
  }

  /**
   * Routes a reassignment request to the requested coordinator, or to the next replica that leads its own
   * instance.
   */
  move(request: AssignRequest): void {
    const { self, faults } = this.#options.context;
    const ring = Array.from({ length: faults.n }, (_, step) => (request.coordinator + step) % faults.n);
    const proposer = ring.find((replica) => !this.#ledBySubstitute.has(replica)) ?? request.coordinator;
    if (proposer !== self) this.#options.port.send(proposer, request);
    else this.keep(request);
  }

  /** Whether the client's move to this replica waits here, or may wait at the replica that proposes in its place. */
  isMoving(client: AssignRequest["client"]): boolean {
    return this.#reassignments.has(client) || this.#ledBySubstitute.has(this.#options.context.self);
  }

  /**
   * Keeps a reassignment request for a local proposal. The request is not forwarded again, because replicas
   * with different views could send it back and forth.
   */
  keep(request: AssignRequest): void {
    if (this.#options.context.superior.wants(request)) this.#reassignments.offer(request);
  }

  /** Forgets a reassignment request that has executed. */
  moved(request: AssignRequest): void {
    this.#reassignments.settle(request);
  }

  /** Called when an instance leaves or enters a view. Records whether a substitute leads the instance. */
  onView(instance: ReplicaId): void {
    const { instances, context } = this.#options;
    const { active, primary } = instances.of(instance);
    if (instances.isHome(instance)) this.#ledBySubstitute.delete(instance);
    else this.#ledBySubstitute.add(instance);
    if (active && primary === context.self && this.#ledBySubstitute.has(instance))
      this.#ledAsSubstitute.add(instance);
    else this.#ledAsSubstitute.delete(instance);
  }

  /**
   * Called when this replica's instance enters a view. Batches proposed above `maximum`, the last slot that
   * the view change preserved, are lost and go back to the queue of commands.
   */
  onOwnEntered({ maximum }: Standing): void {
    const { superior } = this.#options.context;
    for (const value of this.submissions.dropAbove(maximum)) superior.dropped(value);
    this.#reassignments.reopen([]);
    if (this.maySubmit) return;
    for (const request of this.#reassignments.unproposed) this.move(request);
  }

  /** Proposes fillers up to the goal round, less `left` rounds. Each filler covers `pause` extra rounds. */
  #proposeFillers(
    instance: ReplicaId,
    { left, pause }: { readonly left: number; readonly pause: number },
  ): boolean {
    const { rounds, context } = this.#options;
    const { self, hash } = context;
    let filled = false;
    while (this.#mayPropose(instance)) {
      const missing = rounds.goal + 1 - rounds.lane(instance).accepted.round - left;
      const moves = instance === self ? this.#reassignments.take(ASSIGNMENTS_MAX) : [];
      if (missing <= 0 && moves.length === 0) return filled;
      const count = Math.min(Math.max(missing, 1) + pause, FILLED_ROUNDS_MAX);
      this.#propose(instance, encodeFiller(count, moves, hash));
      filled = true;
    }
    return filled;
  }

  /**
   * Whether this replica may propose in the instance. Besides the agreement's permission, it needs the values
   * of all earlier slots, because they determine the round of the next slot.
   */
  #mayPropose(instance: ReplicaId): boolean {
    const { instances, rounds } = this.#options;
    const agreement = instances.of(instance);
    return agreement.mayPropose && agreement.nextSlot === rounds.lane(instance).accepted.seq;
  }

  #propose(instance: ReplicaId, value: Value): SequenceNumber {
    const { instances, rounds } = this.#options;
    const seq = instances.of(instance).propose(value, []);
    rounds.accept(instance, seq, value);
    return seq;
  }
}
