import type { Outbox, Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId } from "../../kernel/ids.ts";
import { Poll, PollAnswer } from "../../wire/poll-messages.ts";
import { isBefore, type OrderPosition } from "../base/order-position.ts";

/** Takes a position at or after every entry that a correct member had executed when the poll began. */
export type OnPolled = (position: OrderPosition) => void;

/** The polls of one running replica. A driver makes `start` an event. */
export type PollSource = Pick<Polls, "start" | "onOrdering">;

export interface PollsOptions {
  readonly faults: FaultModel;
  readonly outbox: Outbox;
  readonly port: Port;
  readonly runId: number;
  /** The last entry that this run has executed; null once the epoch has ended. */
  readonly lastEntry: () => OrderPosition | null;
  readonly hasReached: (position: OrderPosition) => boolean;
}

interface OpenPoll {
  readonly done: OnPolled;
  readonly answered: Set<ReplicaId>;
  /** The latest position that has been named. */
  position: OrderPosition;
}

/**
 * Finds a barrier for reads without a slot (docs/adr/ordered-reads.md). An entry that a caller has seen was
 * executed by a correct member, and that member may be any. A poll therefore asks all peers, and ends when
 * this replica has executed the latest entry that they name. A peer that is silent or lies keeps a poll from
 * ending.
 *
 * A member that restarts forgets what it has executed. A run's answers therefore count only after an ordered
 * barrier that was submitted when the run had begun: that barrier follows all entries of the member's earlier
 * runs.
 */
export class Polls {
  readonly #options: PollsOptions;
  /** The run id in each peer's last answer. */
  readonly #seenRuns = new Map<ReplicaId, number>();
  /** The last ordered barrier, and the peers' runs that had answered before it was submitted. */
  #ordered: { readonly position: OrderPosition; readonly runs: ReadonlyMap<ReplicaId, number> } | null = null;
  #serial = 0;
  #open: OpenPoll | null = null;

  constructor(options: PollsOptions) {
    this.#options = options;
  }

  /** Begins a poll, and abandons the previous one. */
  start(done: OnPolled): void {
    this.#serial += 1;
    this.#open = this.#ordered && { done, answered: new Set(), position: this.#ordered.position };
    this.#options.port.broadcast(new Poll({ askerRun: this.#options.runId, serial: this.#serial }));
    this.proceed();
  }

  /**
   * Called when an ordered barrier is submitted. Returns the function that must get the barrier's position.
   */
  onOrdering(): (position: OrderPosition) => void {
    const runs = new Map(this.#seenRuns);
    return (position) => {
      this.#ordered = { position, runs };
      // The open poll began with an earlier position, which may precede the entries of these runs' predecessors.
      this.#open = null;
    };
  }

  onPoll(from: ReplicaId, { askerRun, serial }: Poll): void {
    const { port, runId: run, lastEntry } = this.#options;
    const last = lastEntry();
    if (last === null) return;

    port.send(from, new PollAnswer({ askerRun, serial, run, seq: last.seq, entry: last.entry }));
  }

  onAnswer(from: ReplicaId, answer: PollAnswer): void {
    if (answer.askerRun !== this.#options.runId) return;
    this.#seenRuns.set(from, answer.run);
    const open = this.#open;
    if (open === null || answer.serial !== this.#serial) return;
    if (this.#ordered?.runs.get(from) !== answer.run) return;

    open.answered.add(from);
    if (isBefore(open.position, answer)) open.position = { seq: answer.seq, entry: answer.entry };
    this.proceed();
  }

  /** Ends the poll if all peers have answered and the replica has executed that far. */
  proceed(): void {
    const open = this.#open;
    if (open === null || open.answered.size < this.#options.faults.n - 1) return;
    if (!this.#options.hasReached(open.position)) return;

    this.#open = null;
    this.#options.outbox.push({ type: "answer", deliver: () => open.done(open.position) });
  }
}
