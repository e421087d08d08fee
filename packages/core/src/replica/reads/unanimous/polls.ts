import type { Outbox, Port } from "../../../effects/port.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { ReplicaId } from "../../../kernel/ids.ts";
import { Poll, PollAnswer } from "../../../wire/peers/poll-messages.ts";
import { isBefore, type OrderPosition, START } from "../../base/order-position.ts";
import type { RunBarriers } from "./run-barrier.ts";

/** Takes a position at or after every entry that a correct member had executed when the poll began. */
export type OnPolled = (position: OrderPosition) => void;

/** The polls of one running replica. A driver makes `start` an event. */
export type PollSource = Pick<Polls, "start" | "awaitedRuns">;

export interface PollsOptions {
  readonly self: ReplicaId;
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
 * Finds a barrier for reads without a slot (docs/design.md#reads). An entry that a caller has seen was
 * executed by a correct member, and that member may be any. A poll therefore asks all peers, and ends when
 * this replica has executed the latest entry that they name. A peer that is silent or lies keeps a poll from
 * ending.
 */
export class Polls {
  readonly #options: PollsOptions;
  readonly #runs: RunBarriers;
  #serial = 0;
  #open: OpenPoll | null = null;

  constructor(options: PollsOptions, runs: RunBarriers) {
    this.#runs = runs;
    this.#options = options;
  }

  /** Begins a poll, and abandons the previous one. */
  start(done: OnPolled): void {
    this.#serial += 1;
    this.#open = this.#checkOwnRun() ? { done, answered: new Set(), position: START } : null;
    this.#options.port.broadcast(new Poll({ askerRun: this.#options.runId, serial: this.#serial }));
    this.proceed();
  }

  /** The runs that an ordered barrier must name before a poll can end. */
  awaitedRuns(): number[] {
    this.#checkOwnRun();
    return [...this.#runs.awaited.values()];
  }

  onPoll(from: ReplicaId, { askerRun, serial }: Poll): void {
    const { port, runId: run, lastEntry } = this.#options;
    const last = lastEntry();
    if (last === null) return;

    // The asker's barrier will name this run, and then serves this replica's reads too.
    this.#checkOwnRun();
    port.send(from, new PollAnswer({ askerRun, serial, run, seq: last.seq, entry: last.entry }));
  }

  onAnswer(from: ReplicaId, answer: PollAnswer): void {
    if (answer.askerRun !== this.#options.runId) return;
    if (!this.#runs.check(from, answer.run)) return;
    const open = this.#open;
    if (open === null || answer.serial !== this.#serial) return;

    open.answered.add(from);
    if (isBefore(open.position, answer)) open.position = { seq: answer.seq, entry: answer.entry };
    this.proceed();
  }

  /** Ends the poll if all peers have answered and the replica has executed that far. */
  proceed(): void {
    const open = this.#open;
    if (open === null || open.answered.size < this.#options.faults.n - 1) return;
    const last = this.#options.lastEntry();
    if (last === null || !this.#options.hasReached(open.position)) return;

    this.#open = null;
    // The own position follows the barriers that have named the runs.
    const position = isBefore(last, open.position) ? open.position : last;
    this.#options.outbox.push({ type: "answer", deliver: () => open.done(position) });
  }

  #checkOwnRun(): boolean {
    return this.#runs.check(this.#options.self, this.#options.runId);
  }
}
