import type { Agreement, Members } from "../agreement/agreement.ts";
import type { Job, JobResult, LogRecord, Watermark } from "../effects/effects.ts";
import type { Outbox } from "../effects/port.ts";
import type { FaultModel } from "../kernel/fault-model.ts";
import type { Digest, InstanceId, ReplicaId, SequenceNumber, TimerId, View } from "../kernel/ids.ts";
import type { Parameters } from "../parameters.ts";
import type { Anchor } from "../wire/anchor.ts";
import type { Check } from "../wire/check.ts";
import type { Claim } from "../wire/claim.ts";
import type { MessageTable } from "../wire/message-table.ts";
import type { AssignRequest, Message, Status } from "../wire/messages.ts";
import type { Request } from "../wire/request.ts";
import type { Hash, Value } from "../wire/value.ts";
import type { WatchAccount } from "./suspicion/watch.ts";

/** The address of an orderer itself, beside those of its instances. */
export const COMPOSITION: InstanceId = 0xfffe;

/** Combines an instance's own progress with the statistics of its watch. */
export function instanceStatus(
  instance: InstanceId,
  agreement: Agreement,
  account: WatchAccount,
): InstanceStatus {
  const { view, primary, active, standing, low, decided, known } = agreement;
  const { view: entered, extension: probation } = standing;
  return { instance, view, entered, primary, active, probation, low, decided, known, ...account };
}

/** One ordered entry, ready to execute (DQBFT 3.2.2). */
export interface Delivery {
  /** Slot of the global order. */
  readonly seq: SequenceNumber;
  /** Place within the slot. */
  readonly entry: number;
  /** The replica whose instance disseminated the batch, and the first collector of its proof of execution. */
  readonly coordinator: ReplicaId;
  readonly value: Value;
}

/**
 * The orderer's interface to the replica. These callbacks call back into the orderer only through {@link
 * Routing}.
 */
export interface OrdererSuperior {
  /** Executes the next entry of the one order. */
  execute(delivery: Delivery): void;
  /** Executes an assignment whose place in the order has come. */
  assign(assignment: AssignRequest): void;
  /** Whether executing the assignment would still change anything, as far as this replica has executed. */
  wants(assignment: AssignRequest): boolean;
  /** A slot is executed to its end, and a checkpoint is due after it. `part` is the orderer's part of the replicated state. */
  checkpoint(seq: SequenceNumber, part: Uint8Array): void;
  /** Whether a checkpoint is due after the slot that has just executed, however recent the previous checkpoint is. */
  isCheckpointDue(): boolean;
  /** An instance has moved to a stable checkpoint above what is executed here: the state must be transferred. */
  outrun(anchor: Anchor): void;
  /**
   * Whether a stable checkpoint above the executed slot is known. A replica that is behind accuses nobody
   * (dqbft.md 8).
   */
  readonly behind: boolean;
  /**
   * Forwards a client's waiting requests to its coordinator, after half of the timeout (dqbft.md 8, help
   * first). Returns false if there are none, in which case the coordinator must not be blamed.
   */
  forward(client: Digest): boolean;
  /** A value that this replica submitted is not decided where it was proposed, and never will be there (dqbft.md 4.1, re-queue). */
  dropped(value: Value): void;
  /** Called when a view was entered, which may have changed the coordinators of clients. */
  moved(): void;
}

/** How far a batch has got at this replica, before it executes. */
export type BatchStage = "proposed" | "disseminated" | "ordered";

/**
 * Observes the stages of each batch, so that a driver can measure latencies. The protocol does not depend on
 * the observer. The calls are on the hot path: they must be cheap and must not throw.
 */
export interface BatchObserver {
  /**
   * The batch in this slot of the instance has reached a stage. A stage may be reported late or more than
   * once.
   */
  onStage(stage: BatchStage, instance: InstanceId, slot: SequenceNumber): void;
  /** Called before the batch's commands execute. */
  onExecuting?(delivery: Delivery): void;
  /** Called after the batch has executed. */
  onExecuted(instance: InstanceId, slot: SequenceNumber, delivery: Delivery): void;
  /** Called when this replica has combined the proof of the entry's results. */
  onProven(seq: SequenceNumber, entry: number): void;
}

export interface OrdererContext {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly outbox: Outbox;
  readonly hash: Hash;
  readonly parameters: Parameters;
  readonly members: Members;
  readonly superior: OrdererSuperior;
  /** Replicas presumed down. This is only a hint, and instances also add and remove entries. */
  readonly silent: Set<ReplicaId>;
  /** Replicas that have sent no status for two whole periods: most likely they are down, or cannot be reached. */
  readonly unheard: ReadonlySet<ReplicaId>;
  readonly observer?: BatchObserver | undefined;
}

/** The progress of one instance, for status reports. */
export interface InstanceStatus extends WatchAccount {
  readonly instance: InstanceId;
  /** The current view, or the target of the running view change. */
  readonly view: View;
  /** The last view that the instance entered; 0 if it has entered none yet. */
  readonly entered: View;
  /** The primary of `view`; null if the protocol has no primary. */
  readonly primary: ReplicaId | null;
  /** False during a view change. */
  readonly active: boolean;
  /** Last slot of the probation of the view {@link entered}; 0 if there is none. */
  readonly probation: SequenceNumber;
  readonly low: SequenceNumber;
  readonly decided: SequenceNumber;
  readonly known: SequenceNumber;
}

/** Which replica has to propose a client's commands, and what happens if it does not. */
export interface Routing {
  /** Whether every client is assigned a coordinator in the client table, and only that one's proposals of its commands count. */
  readonly partitioned: boolean;
  /**
   * The replica that must propose this client's commands now. `assigned` is the coordinator in the client
   * table.
   */
  coordinatorOf(client: Digest, assigned: ReplicaId): ReplicaId;
  /** Coordinators that serve no new commands now. */
  readonly away: readonly ReplicaId[];
  /**
   * Starts waiting for the coordinator to propose a request that this replica holds. Called again when the
   * client's coordinator changes.
   */
  expect(request: Request, coordinator: ReplicaId): void;
  /** Stops waiting for the client's requests up to the timestamp, which have executed or never will. */
  served(client: Digest, timestamp: number): void;
  /** Submits a client's authenticated request for another coordinator to be ordered. */
  reassign(request: AssignRequest): void;
}

/** Clients' commands that wait at this replica. */
export interface Batches {
  /** Whether any commands are waiting. */
  readonly waiting: boolean;
  /**
   * The next batch to propose; null if it is better to wait for more commands. `idle` says that everything that this replica
   * proposed has executed.
   */
  next(idle: boolean): Value | null;
}

/** What an orderer restarts from. */
export interface Saved {
  /** The orderer's part of the saved state; null if there is no saved state. */
  readonly part: Uint8Array | null;
  /** The newest stable checkpoint known. */
  readonly anchor: Anchor | null;
  /** The orderer's log records, in any order. */
  readonly records: readonly LogRecord[];
}

/**
 * Merges the batches of all proposers into one sequence that is the same at every correct replica. This
 * interface is all that a replica knows of its protocol.
 */
export interface Orderer {
  readonly routing: Routing;
  /** Last slot of the global order that is executed. */
  readonly executed: SequenceNumber;
  /** Starts the orderer from saved data. Called once, before any event. Throws DecodeError. */
  start(saved: Saved): void;
  /** After every event: proposes what may be proposed now, and whatever else the protocol needs to go on. */
  propose(batches: Batches): void;
  /**
   * Whether a message should be verified at all; false if its sender exceeds a rate limit. If the method is
   * absent, all messages are admitted.
   */
  admits?(from: ReplicaId, instance: InstanceId, message: Message): boolean;
  /** What must hold for a message to be authentic, or null if it is none for this instance. */
  checks(instance: InstanceId, message: Message): readonly Check[] | null;
  /**
   * Handles a message. Returns false if its only effect was one more counted vote, so no other progress is
   * possible.
   */
  receive(from: ReplicaId, instance: InstanceId, message: Message): boolean;
  expire(instance: InstanceId, timer: TimerId): void;
  /**
   * Handles a job's result. Returns false if nothing changed outside the instance, as with {@link receive}.
   */
  complete(job: Job, result: JobResult): boolean;
  /**
   * Handles a peer's status: pulls the slots that are missing here, and sends the peer proof of views that it
   * missed.
   */
  pursue(from: ReplicaId, status: Status): void;
  /**
   * Advances the low watermarks for a new stable checkpoint. `own` is the orderer's part of the newest local
   * checkpoint that the anchor covers, and the log up to there may be discarded. `own` is null after a state
   * transfer: ordering then continues from the anchor. Throws DecodeError.
   */
  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[];
  /** The status of every instance, in the order of their ids. */
  status(): readonly InstanceStatus[];
}

/** What a rulebook may ask the checker. */
export interface RulebookContext {
  readonly faults: FaultModel;
  readonly hash: Hash;
  /** The value that a quorum stands behind in this slot, as far as a replica that executes it can know; null if there is none. */
  readonly certified: (instance: InstanceId, seq: SequenceNumber, replica: ReplicaId) => Digest | null;
}

/**
 * An independent statement of the rules by which a protocol may execute entries. The checker reports the
 * events of a simulation with Byzantine replicas to the rulebook. Each method returns a description of a
 * violation, or null.
 */
export interface Rulebook {
  sent?(message: Message, from: ReplicaId): string | null;
  /** A replica has signed a claim, with its own key or by its trusted subsystem. */
  signed?(replica: ReplicaId, claim: Claim): string | null;
  /** A correct replica is the first to execute this entry. */
  executed(replica: ReplicaId, delivery: Delivery): string | null;
  /** A correct replica is the first to execute this move of a client to another coordinator. */
  assigned?(replica: ReplicaId, move: Pick<AssignRequest, "client" | "nonce">): string | null;
}

/** A way to make an orderer: `single(agreement)`, `dqbft({ disseminate, order })`. */
export interface OrderingProtocol {
  readonly name: string;
  /** The messages of the ordering and of its agreement protocols. */
  readonly messages: MessageTable;
  /** By id: what recordings call the timers of {@link COMPOSITION}. Timers without a name show their number. */
  readonly timerNames?: Readonly<Record<TimerId, string>>;
  /** Windows of slots that a correct replica may have executed above the last stable checkpoint; one if absent. */
  readonly windowsMax?: number;
  /** The most entries that one slot can have, if that can be more than `orderEntriesMax` and more than n. */
  readonly entriesMax?: (n: number, parameters: Parameters) => number;
  /**
   * The rules for the checker. Absent if the protocol executes decided slots, directly or by references as in
   * DQBFT.
   */
  readonly rulebook?: (context: RulebookContext) => Rulebook;
  create(context: OrdererContext): Orderer;
}
