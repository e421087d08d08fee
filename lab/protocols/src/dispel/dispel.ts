import type { Job, JobResult, LogRecord, Watermark } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import {
  type InstanceId,
  peersOf,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
} from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { Postponement } from "@destiny/core/kernel/transit-waits";
import { checksWithMoves } from "@destiny/core/ordering/batch-validity";
import type {
  Batches,
  InstanceStatus,
  Orderer,
  OrdererContext,
  OrderingProtocol,
  Saved,
} from "@destiny/core/ordering/orderer";
import type { Check } from "@destiny/core/wire/check";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { noop } from "@destiny/core/wire/peers/batch";
import type { Message } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import type { Hash, Value } from "@destiny/core/wire/value";
import { ReassignmentRouting } from "../shared/reassignment-routing.ts";
import { decodePart, encodePart } from "../single/single-part.ts";
import { Epochs, pipelineOf } from "./epochs.ts";
import { DISPEL_MESSAGES, DispelBatch, DispelDecided, DispelPull, DispelVotes } from "./messages.ts";
import { Repair } from "./repair.ts";
import { EpochRules } from "./rulebook.ts";

const INSTANCE: InstanceId = 0;
const TICK_TIMER: TimerId = 1;
const JOIN_TIMER: TimerId = 2;
const VOTES_TIMER: TimerId = 3;
/**
 * Largest cluster that sends votes at once. Larger clusters buffer votes (for 10 ms with 97 replicas),
 * because otherwise handling messages would take most of a replica's time.
 */
const UNBUFFERED_REPLICAS_MAX = 16;
const MICROS_PER_MESSAGE = 100;
/** While batches wait for links, this many repairs are skipped for each one that runs. */
const SKIPPED_REPAIRS = 15;

/**
 * The leaderless Dispel orderer (dispel.md). Every replica proposes one batch per epoch. In an `Epoch`, each
 * batch is reliably broadcast (`ReliableBroadcasts`), and a `BinaryConsensus` decides whether the epoch
 * includes it. Epochs execute in order, and their batches in the order of the proposers. Epochs are
 * pipelined: a replica with commands opens the next epoch without waiting for earlier ones. `Repair` recovers
 * from lost messages.
 */
class Dispel implements Orderer {
  readonly routing: ReassignmentRouting;
  readonly #context: OrdererContext;
  readonly #port: Port;
  readonly #window: number;
  readonly #period: number;
  readonly #epochs: Epochs;
  readonly #repair: Repair;
  /** This replica's non-empty batches whose epochs have not executed yet, by epoch. */
  readonly #submitted = new Map<SequenceNumber, DispelBatch>();
  /** By replica: the epoch up to which that replica knows all outcomes. */
  readonly #decidedBy: SequenceNumber[];
  /** Number of replicas that know the outcome of epoch `#settled + 1`. */
  #knowing = 0;
  /** The next epoch for which this replica proposes. */
  #next: SequenceNumber = 1;
  #settled: SequenceNumber = 0;
  #low: SequenceNumber = 0;
  #checkpoint: SequenceNumber = 0;
  #isTicking = false;
  readonly #postponement = new Postponement(SKIPPED_REPAIRS);
  #isJoining = false;
  #mustJoin = false;
  #isCollecting = false;

  constructor(context: OrdererContext) {
    const { self, faults, outbox, parameters, superior } = context;
    this.#context = context;
    this.#port = new Port(outbox, INSTANCE);
    this.#epochs = new Epochs(context);
    this.#repair = new Repair({ peers: peersOf(self, faults.n), port: this.#port, epochs: this.#epochs });
    this.routing = new ReassignmentRouting(superior);
    this.#decidedBy = Array.from({ length: faults.n }, () => 0);
    // An epoch holds one batch per replica, so the window is counted in batches per coordinator.
    this.#window = parameters.disseminationWindow;
    // Checkpoints are frequent enough to leave half of the window free while one becomes stable.
    this.#period = Math.min(parameters.checkpointPeriod, Math.floor(this.#window / 4));
  }

  get executed(): SequenceNumber {
    return this.#epochs.executed;
  }

  start({ part, anchor, records }: Saved): void {
    if (part !== null) {
      this.#jumpTo(decodePart(part));
      this.#low = anchor === null ? 0 : Math.min(this.#epochs.executed, decodePart(anchor.part));
    }
    for (const seq of [...new Set(records.map((record) => record.seq))].sort((a, b) => a - b)) {
      if (seq > this.#low) this.#recoverEpoch(seq, records);
    }
    this.#settle();
    this.#repair.resume();
  }

  propose(batches: Batches): void {
    while (this.#mayPropose) {
      const value = batches.next(this.#isIdle);
      if (value === null) break;
      this.#proposeBatch(value);
      this.#settle();
    }
    this.#join(batches.waiting);
  }

  /**
   * Proposes empty batches in epochs that peers have begun, because an epoch needs n − f batches. An idle
   * replica does so at once. A replica with commands queued or in flight first waits for `batchDelay`, since
   * it may soon have a real batch.
   */
  #join(waiting: boolean): void {
    if (this.routing.any && this.#isIdle && this.#mayPropose) this.#proposeBatch(noop(this.#context.hash));
    while (this.#mayPropose && this.#epochs.find(this.#next)?.hasBegun === true) {
      if ((waiting || !this.#isIdle) && !this.#mustJoin) {
        if (!this.#isJoining) this.#port.setTimer(JOIN_TIMER, this.#context.parameters.batchDelay);
        this.#isJoining = true;
        break;
      }
      this.#proposeBatch(noop(this.#context.hash));
    }
    this.#settle();
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    const { faults, hash } = this.#context;
    const isIn = instance === (message instanceof DispelBatch ? 1 + message.proposer : INSTANCE);
    return isIn ? checks(message, faults.n, hash) : null;
  }

  receive(from: ReplicaId, _instance: InstanceId, message: Message): boolean {
    if (message instanceof DispelBatch) this.#onBatch(from, message);
    else if (message instanceof DispelVotes) this.#onVotes(from, message);
    else if (message instanceof DispelDecided) this.#repair.onDecided(from, message);
    else if (message instanceof DispelPull) this.#repair.onPull(from, message);
    this.#settle();
    return true;
  }

  expire(_instance: InstanceId, timer: TimerId): void {
    if (timer === TICK_TIMER) {
      this.#isTicking = false;
      for (const epoch of this.#epochs) epoch.tick();
      if (!this.#postponement.skips(this.#context.transit?.isAnySending)) this.#repair.tick();
    } else if (timer === JOIN_TIMER) {
      this.#isJoining = false;
      this.#mustJoin = true;
    } else {
      this.#isCollecting = false;
      this.#sendVotes();
    }
    this.#settle();
  }

  /** Dispel's replicas sign nothing, so this orderer starts no jobs. */
  complete(_job: Job, _result: JobResult): boolean {
    return false;
  }

  pursue(from: ReplicaId, { decided }: Status): void {
    this.#repair.show(from, decided[INSTANCE] ?? 0);
  }

  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    const seq = decodePart(own ?? anchor.part);
    if (own === null) this.#jump(seq);
    // Keep the epochs since the previous stable checkpoint. Peers further behind need a state transfer.
    else this.#epochs.forget(this.#low);
    this.#low = seq;
    return Array.from({ length: this.#context.faults.n + 1 }, (_, instance) => ({ instance, seq }));
  }

  #jump(seq: SequenceNumber): void {
    invariant(seq > this.#epochs.executed, "a state is transferred forwards");
    this.#jumpTo(seq);
    this.#low = seq;
    this.#epochs.forget(seq);
    for (const [epoch, { value }] of this.#submitted) {
      if (epoch > seq) continue;
      this.#submitted.delete(epoch);
      this.#context.superior.dropped(value);
    }
    this.#settle();
  }

  status(): readonly InstanceStatus[] {
    const account = { viewChanges: 0, reinstatements: 0, complaints: 0, complainers: [] };
    const place = { instance: INSTANCE, view: 0, entered: 0, primary: null, active: true, probation: 0 };
    return [
      { ...place, low: this.#low, decided: this.#epochs.executed, known: this.#epochs.decided, ...account },
    ];
  }

  get #mayPropose(): boolean {
    const last = Math.min(
      this.#epochs.executed + pipelineOf(this.#context.faults.n),
      this.#low + proposalWindowOf(this.#window),
    );
    return this.#next <= last;
  }

  get #isIdle(): boolean {
    return this.#submitted.size === 0;
  }

  #proposeBatch(value: Value): void {
    const { self, hash } = this.#context;
    const epoch = present(this.#epochs.at(this.#next), "an epoch in the window");
    const batch = DispelBatch.of(
      { epoch: epoch.seq, proposer: self, value, assignments: this.routing.take() },
      hash,
    );
    this.#next += 1;
    this.#mustJoin = false;
    if (!batch.isEmpty) this.#submitted.set(epoch.seq, batch);
    epoch.onBatch(self, batch);
    this.#context.observer?.onStage("proposed", INSTANCE, epoch.seq);
    this.#epochs.batchPorts[self]?.broadcast(batch);
  }

  #onBatch(from: ReplicaId, batch: DispelBatch): void {
    const misbehaviour = this.#epochs.at(batch.epoch)?.onBatch(from, batch) ?? null;
    if (misbehaviour !== null) this.#port.report(from, misbehaviour);
  }

  #onVotes(from: ReplicaId, { epoch: seq, decided, again, votes }: DispelVotes): void {
    const epoch = this.#epochs.at(seq);
    this.#onDecidedBy(from, decided);
    epoch?.onVotes(from, votes);
    if (again && epoch !== undefined) this.#repair.answer(from, epoch);
  }

  /** Logs the new votes, then broadcasts them: a replica must not contradict its votes after a restart. */
  #sendVotes(): void {
    for (const epoch of this.#epochs) {
      const fresh = epoch.takeVotes();
      if (fresh.length === 0) continue;
      const { seq } = epoch;
      const { decided } = this.#epochs;
      this.#port.persist(
        seq,
        new DispelVotes({ epoch: seq, decided, again: false, votes: [...epoch.votes] }),
      );
      this.#epochs.durable = decided;
      this.#port.broadcast(new DispelVotes({ epoch: seq, decided, again: false, votes: fresh }));
    }
  }

  #jumpTo(seq: SequenceNumber): void {
    this.#epochs.executed = seq;
    this.#checkpoint = seq;
    this.#epochs.decided = Math.max(this.#epochs.decided, seq);
    this.#next = Math.max(this.#next, seq + 1);
  }

  #recoverEpoch(seq: SequenceNumber, records: readonly LogRecord[]): void {
    const epoch = this.#epochs.begin(seq);
    const messages = records.filter((record) => record.seq === seq).map(({ message }) => message);
    const batches = messages.filter((message) => message instanceof DispelBatch);
    const votes = messages.flatMap((message) => (message instanceof DispelVotes ? message.votes : []));
    epoch.recover(batches, votes);
    for (const message of messages) if (message instanceof DispelDecided) epoch.adopt(message);
    if (epoch.own !== null) this.#next = Math.max(this.#next, seq + 1);
  }

  /** Runs after every event: sends votes, records outcomes, executes epochs and arms the tick timer. */
  #settle(): void {
    if (this.#context.faults.n <= UNBUFFERED_REPLICAS_MAX) this.#sendVotes();
    else if (!this.#isCollecting && this.#epochs.haveUnsentVotes) {
      this.#isCollecting = true;
      this.#port.setTimer(VOTES_TIMER, this.#context.faults.n * MICROS_PER_MESSAGE);
    }
    this.#decide();
    while (this.#executeNext());
    const isOpen =
      this.#next > this.#epochs.executed + 1 || this.#epochs.find(this.#epochs.executed + 1) !== undefined;
    if (this.#isTicking || !(isOpen || this.#repair.isAssisting)) return;
    this.#isTicking = true;
    this.#port.setTimer(TICK_TIMER, this.#context.parameters.pullDelay);
  }

  #decide(): void {
    for (let seq = this.#epochs.decided + 1; ; seq += 1) {
      const epoch = this.#epochs.find(seq);
      const outcome = epoch?.outcome ?? null;
      // The outcome may depend on one of this replica's votes that is not logged yet.
      if (outcome === null || epoch?.hasUnsentVotes === true) break;
      this.#epochs.decided = seq;
      this.#port.note(seq, outcome);
      this.#context.observer?.onStage("ordered", INSTANCE, seq);
    }
    const { faults, self } = this.#context;
    this.#onDecidedBy(self, this.#epochs.decided);
    while (this.#knowing >= faults.quorum && this.#settled < this.#epochs.decided) {
      this.#settled += 1;
      this.#epochs.find(this.#settled)?.settle();
      this.#knowing = this.#decidedBy.filter((seq) => seq > this.#settled).length;
    }
  }

  #onDecidedBy(replica: ReplicaId, decided: SequenceNumber): void {
    const before = this.#decidedBy[replica] as SequenceNumber;
    if (decided <= before) return;
    this.#decidedBy[replica] = decided;
    if (before <= this.#settled && decided > this.#settled) this.#knowing += 1;
  }

  #executeNext(): boolean {
    const { superior, observer } = this.#context;
    const seq = this.#epochs.executed + 1;
    // Execution stops one window above the last stable checkpoint, which bounds the epochs in memory.
    if (seq > this.#low + this.#window) return false;
    const batches = seq <= this.#epochs.decided ? (this.#epochs.find(seq)?.batches() ?? null) : null;
    if (batches === null || superior.awaitsCheckpoint?.()) return false;
    for (const { proposer, value, assignments } of batches) {
      const delivery = { seq, entry: proposer, coordinator: proposer, value };
      if (value.bytes.length > 0) {
        superior.execute(delivery);
        observer?.onExecuted(INSTANCE, seq, delivery);
      }
      for (const request of assignments) {
        superior.assign(request);
        this.routing.settle(request);
      }
    }
    this.#epochs.executed = seq;
    // Peers may have decided this epoch without this replica's batch, so do not propose in it any more.
    this.#next = Math.max(this.#next, seq + 1);
    const submitted = this.#submitted.get(seq);
    this.#submitted.delete(seq);
    if (submitted !== undefined && !batches.includes(submitted)) superior.dropped(submitted.value);
    this.#considerCheckpoint(seq);
    return true;
  }

  #considerCheckpoint(seq: SequenceNumber): void {
    const { superior } = this.#context;
    if (seq - this.#checkpoint < this.#period && !superior.isCheckpointDue()) return;
    this.#checkpoint = seq;
    superior.checkpoint(seq, encodePart(seq));
  }
}

/** Dispel: leaderless ordering with pipelined epochs (dispel.md). */
export const dispel: OrderingProtocol = {
  name: "dispel",
  messages: DISPEL_MESSAGES,
  instanceTimerNames: () => ({ [TICK_TIMER]: "repair", [JOIN_TIMER]: "batch delay", [VOTES_TIMER]: "votes" }),
  rulebook: ({ faults }) => new EpochRules(faults),
  create: (context) => new Dispel(context),
};

/**
 * The signature checks that a message must pass; null if it is not a valid Dispel message. Dispel's replicas
 * sign nothing, so only the clients' signatures in batches are checked.
 */
function checks(message: Message, n: number, hash: Hash): readonly Check[] | null {
  if (message instanceof DispelBatch) return message.proposer < n ? checksWithMoves(message, hash) : null;
  const isOurs =
    message instanceof DispelVotes || message instanceof DispelDecided || message instanceof DispelPull;
  return isOurs ? [] : null;
}
