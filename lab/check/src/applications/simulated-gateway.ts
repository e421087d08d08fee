import type { Micros } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import { encodeGet } from "@destiny/core/key-value/plain-operations";
import { type OrderPosition, START } from "@destiny/core/replica/base/order-position";
import { drivenQueries } from "@destiny/core/replica/machine/driven";
import type { OnOrdered } from "@destiny/core/replica/reads/barriers/barrier-finder";
import type { QuerySource } from "@destiny/core/replica/reads/gateway/state-queries";
import {
  READ_TICK_MILLIS,
  type ReadResult,
  StateReads,
} from "@destiny/core/replica/reads/gateway/state-reads";
import type { PollSource } from "@destiny/core/replica/reads/unanimous/polls";
import type { Replica } from "@destiny/core/replica/replica";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeOutcome } from "@destiny/core/wire/clients/reply";
import type { ClientCall } from "../harness/client-call.ts";
import type { Harness } from "../harness/harness.ts";
import type { SessionClient } from "../harness/session-client.ts";
import type { WatchedReplica } from "../harness/watched-replica.ts";
import type { StateReadRecord } from "../oracles/client-history.ts";
import type { GatewayDecision } from "../plan/decisions.ts";
import { isKeyed, readOperation, Tag } from "../plan/operations.ts";
import type { Tally } from "../run/tally.ts";

const DEADLINE_MILLIS = 3_000;
const WAITING_MAX = 8;
/** The longest time for which a barrier waits for further reads. */
const GATHERING: Micros = 500;
/** The chance that a key is read when a client submits a write to it. */
const RACES = 0.5;
/** The chance that the reply to a barrier is late. It then arrives directly after the next write's reply. */
const LATE = 0.5;
const LATE_MAX: Micros = 300_000;

export interface SimulatedGatewayOptions {
  /** Gives the harness of the newest epoch. */
  readonly newest: () => Harness;
  readonly decision: GatewayDecision;
  /** Submits the barriers. The client's other calls serve as barriers too. */
  readonly client: SessionClient;
  readonly tally: Tally;
}

/**
 * Runs a gateway's `StateReads` against one replica, unless that replica is faulty. A key is read when a
 * stale answer is most likely: while a write to the key is under way, and directly after the write is
 * answered.
 */
export class SimulatedGateway {
  readonly records: StateReadRecord[] = [];
  readonly #options: SimulatedGatewayOptions;
  readonly #random: Random;
  readonly #reads: StateReads;
  /** The client's calls that are barriers. */
  readonly #barriers = new Map<ClientCall, OnOrdered>();
  /** The late replies to barriers. */
  readonly #lateReplies: (() => void)[] = [];
  /** The epoch in which the gateway's replica runs, which may have ended. */
  #harness: Harness;
  #running: { readonly replica: Replica; readonly source: QuerySource | null } | null = null;
  #isTicking = false;

  constructor(options: SimulatedGatewayOptions) {
    const { newest, decision, client } = options;
    this.#options = options;
    this.#harness = newest();
    this.#random = new Random(decision.seed);
    this.#reads = new StateReads({
      caller: client.key,
      waitingMax: WAITING_MAX,
      source: () => this.#source(),
      submit: (operation, done) => void this.#barriers.set(client.submit([operation]), done),
      now: () => this.#harness.world.engine.now / 1_000,
      setTimer: (millis, expire) => this.#setTimer(Math.ceil(millis * 1_000), expire),
      requestFlush: () => this.#after(this.#random.below(GATHERING), () => this.#reads.barriers.flush()),
    });
    for (const each of this.#harness.clients) {
      each.listeners.push({
        submitted: (call) => this.#onSubmitted(call, each === client),
        settled: (call) => this.#after(1, () => this.#onSettled(call)),
      });
    }
  }

  #onSubmitted(call: ClientCall, isOwn: boolean): void {
    const isWrite = isOwn && call.operations[0]?.[0] !== OperationKind.Barrier;
    const done = isWrite ? this.#reads.barriers.onWrite() : null;
    if (done !== null) {
      this.#barriers.set(call, done);
      this.#options.tally.add("writes as barriers");
    }
    const key = writtenKeyOf(call);
    if (key === undefined || !this.#random.chance(RACES)) return;
    this.#read(key, null);
    this.#read(key, START);
  }

  #onSettled(call: ClientCall): void {
    const key = writtenKeyOf(call);
    if (key !== undefined && call.answer !== null) {
      this.#read(key, null);
      this.#read(key, call.answer.position);
      this.#deliverLateReplies();
    }
    const done = this.#barriers.get(call);
    if (done === undefined) return;
    this.#barriers.delete(call);
    const deliver = (): void => done(call.answer?.position ?? new Error(call.failure?.message));
    if (!this.#random.chance(LATE)) return deliver();
    this.#lateReplies.push(deliver);
    this.#after(LATE_MAX, () => this.#deliverLateReplies());
  }

  #deliverLateReplies(): void {
    for (const deliver of this.#lateReplies.splice(0)) deliver();
  }

  #read(key: string, localAfter: OrderPosition | null): void {
    const { engine } = this.#harness.world;
    const operation = encodeOperation(OperationKind.Query, encodeGet(key));
    const submittedAt = engine.now;
    const settle = (result: ReadResult): void => {
      const level = localAfter === null ? "linearizable" : "local";
      this.#options.tally.add(`${level} reads: ${result.type}`);
      if (result.type !== "answered") return;
      const { outcome, seq, entry } = result.answer;
      const answer = { at: engine.now, position: { seq, entry }, results: [encodeOutcome(outcome)] };
      this.records.push({ operations: [operation], localAfter, submittedAt, answer });
    };
    this.#reads.open({ operation, localAfter, deadlineMillis: DEADLINE_MILLIS, settle });
    this.#keepTicking();
  }

  #keepTicking(): void {
    if (this.#isTicking || this.#reads.isIdle) return;
    this.#isTicking = true;
    this.#after(READ_TICK_MILLIS * 1_000, () => {
      this.#isTicking = false;
      this.#reads.tick();
      this.#keepTicking();
    });
  }

  /**
   * The gateway stays with a replica while that replica runs, and then moves to its position in the newest
   * epoch.
   */
  #source(): QuerySource | null {
    const { home } = this.#options.decision;
    if (!this.#harness.serves(home % this.#harness.faults.n)) this.#harness = this.#options.newest();
    const harness = this.#harness;
    const self = home % harness.faults.n;
    if (!harness.serves(self) || harness.faulty.has(self)) return null;
    const replica = harness.replica(self);
    const step = (event: () => void): void =>
      harness.world.host(self).act((driven) => {
        if (harness.replica(self) === replica) (driven as WatchedReplica).own(event);
      });
    if (this.#running?.replica !== replica)
      this.#running = { replica, source: this.#withSimulatedPolls(drivenQueries(replica, step)) };
    return this.#running.source;
  }

  #withSimulatedPolls(source: QuerySource | null): QuerySource | null {
    const polls = source?.polls;
    if (source === null || polls === undefined) return source;
    const start: PollSource["start"] = (done) =>
      polls.start((position) => {
        this.#options.tally.add("polls");
        // The released reads are new events of the replica, which is still in this one.
        this.#after(1, () => done(position));
      });
    return { ...source, polls: { ...polls, start } };
  }

  #setTimer(delay: Micros, expire: () => void): () => void {
    let isCancelled = false;
    this.#after(delay, () => isCancelled || expire());
    return () => {
      isCancelled = true;
    };
  }

  #after(delay: Micros, action: () => void): void {
    this.#harness.world.engine.after(delay, action);
  }
}

/** The first key that a call of plain operations changes. */
function writtenKeyOf({ operations }: ClientCall): string | undefined {
  if (!isKeyed(operations)) return undefined;
  return operations.map(readOperation).find((operation) => operation?.tag !== Tag.Get)?.key;
}
