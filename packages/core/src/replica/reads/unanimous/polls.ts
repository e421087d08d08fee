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

type Asker = "gateway" | "feeds";

interface OpenPoll {
  readonly serial: number;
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
  readonly #open = new Map<Asker, OpenPoll>();

  constructor(options: PollsOptions, runs: RunBarriers) {
    this.#runs = runs;
    this.#options = options;
  }

  /** Begins a poll for the gateway, and abandons its previous one. */
  start(done: OnPolled): void {
    const { outbox } = this.#options;
    this.#start("gateway", (position) => outbox.push({ type: "answer", deliver: () => done(position) }));
  }

  /** The same for the replica's feeds. `done` is called within an event, when the state has reached the barrier. */
  startForFeeds(done: () => void): void {
    this.#start("feeds", done);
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
    for (const open of this.#open.values()) {
      if (answer.serial !== open.serial) continue;
      open.answered.add(from);
      if (isBefore(open.position, answer)) open.position = { seq: answer.seq, entry: answer.entry };
    }
    this.proceed();
  }

  /** Ends a poll if all peers have answered and the replica has executed that far. */
  proceed(): void {
    if (this.#open.size === 0) return;
    const { faults, lastEntry, hasReached } = this.#options;
    for (const [asker, { answered, position, done }] of this.#open) {
      const last = lastEntry();
      if (answered.size < faults.n - 1 || last === null || !hasReached(position)) continue;
      this.#open.delete(asker);
      // The own position follows the barriers that have named the runs.
      done(isBefore(last, position) ? position : last);
    }
  }

  #start(asker: Asker, done: OnPolled): void {
    this.#serial += 1;
    const serial = this.#serial;
    if (this.#checkOwnRun()) this.#open.set(asker, { serial, done, answered: new Set(), position: START });
    else this.#open.delete(asker);
    this.#options.port.broadcast(new Poll({ askerRun: this.#options.runId, serial }));
    this.proceed();
  }

  #checkOwnRun(): boolean {
    return this.#runs.check(this.#options.self, this.#options.runId);
  }
}
