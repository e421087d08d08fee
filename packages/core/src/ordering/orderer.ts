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

/** How far an instance is, as it says itself, and what was seen of it. */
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
  /** The replica whose instance disseminated it: rank 0 of its execution collectors. */
  readonly coordinator: ReplicaId;
  readonly value: Value;
}

/** The replica around an orderer. From these it calls nothing of the orderer back but its {@link Routing}. */
export interface OrdererSuperior {
  /** Executes the next entry of the one order. */
  execute(delivery: Delivery): void;
  /** Executes an assignment whose place in the order has come. */
  assign(assignment: AssignRequest): void;
  /** Whether executing the assignment would still change anything, as far as this replica has executed. */
  wants(assignment: AssignRequest): boolean;
  /** A slot is executed to its end, and a checkpoint is due after it. `part` is the orderer's part of the replicated state. */
  checkpoint(seq: SequenceNumber, part: Uint8Array): void;
  /** An instance has moved to a stable checkpoint above what is executed here: the state must be transferred. */
  outrun(anchor: Anchor): void;
  /** Whether this replica is behind: a stable checkpoint above its execution is known. Then it accuses nobody (dqbft.md 8). */
  readonly behind: boolean;
  /**
   * Sends the coordinator what waits of this client here: half the time that it has is over (dqbft.md 8, help first). False
   * if nothing does: then nobody can be blamed for it.
   */
  forward(client: Digest): boolean;
  /** A value that this replica submitted is not decided where it was proposed, and never will be there (dqbft.md 4.1, re-queue). */
  dropped(value: Value): void;
  /** Who coordinates clients may have changed: a view was entered. */
  moved(): void;
}

/** How far a batch has got at this replica, before it executes. */
export type BatchStage = "proposed" | "disseminated" | "ordered";

/**
 * Hears how far each batch is, once per batch and stage: for a driver that has a clock, and for people. Nothing here depends on
 * it. Each call is on the hot path: it must be cheap and must not throw.
 */
export interface BatchObserver {
  /** The batch in this slot of its instance has reached a stage; a stage may be heard of late, or again. */
  onStage(stage: BatchStage, instance: InstanceId, slot: SequenceNumber): void;
  /** Its commands execute next. */
  onExecuting?(delivery: Delivery): void;
  /** It has executed, at its place in the global order. */
  onExecuted(instance: InstanceId, slot: SequenceNumber, delivery: Delivery): void;
  /** This replica has collected the proof of its results. */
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
  /** Replicas of which nothing has been heard lately: a hint, which instances add to and take from, too. */
  readonly silent: Set<ReplicaId>;
  /** Replicas that have sent no status for two whole periods: most likely they are down, or cannot be reached. */
  readonly unheard: ReadonlySet<ReplicaId>;
  readonly observer?: BatchObserver | undefined;
}

/** How far one instance is, for people. */
export interface InstanceStatus extends WatchAccount {
  readonly instance: InstanceId;
  /** The view that it is in, or on its way to. */
  readonly view: View;
  /** The view that it entered last: 0 if it has entered none yet. */
  readonly entered: View;
  /** Of that view; null where no replica leads. */
  readonly primary: ReplicaId | null;
  /** Whether it is in the view: else it is changing views. */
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
  /** Who has to propose this client's commands now; `assigned` is who the client table says. */
  coordinatorOf(client: Digest, assigned: ReplicaId): ReplicaId;
  /** Coordinators that serve no new commands now. */
  readonly away: readonly ReplicaId[];
  /** This replica holds a request that another one has to propose in time. Said again when the client's coordinator changes. */
  expect(request: Request, coordinator: ReplicaId): void;
  /** Nothing of this client up to the timestamp is waited for any more: it has executed, or never will. */
  served(client: Digest, timestamp: number): void;
  /** A client's wish for another coordinator, authentic, on its way into the order. */
  reassign(request: AssignRequest): void;
}

/** Clients' commands that wait at this replica. */
export interface Batches {
  /** Whether any wait. */
  readonly waiting: boolean;
  /**
   * The next batch to propose; null if it is better to wait for more commands. `idle` says that everything that this replica
   * proposed has executed.
   */
  next(idle: boolean): Value | null;
}

/** What an orderer restarts from. */
export interface Saved {
  /** Its part of the saved state; null if there is none. */
  readonly part: Uint8Array | null;
  /** The newest stable checkpoint known. */
  readonly anchor: Anchor | null;
  /** Its log, in any order. */
  readonly records: readonly LogRecord[];
}

/** Turns batches proposed anywhere into one sequence, the same at every correct replica. A replica knows only this. */
export interface Orderer {
  readonly routing: Routing;
  /** Last slot of the global order that is executed. */
  readonly executed: SequenceNumber;
  /** First and once: takes part from here on. Throws DecodeError. */
  start(saved: Saved): void;
  /** After every event: proposes what may be proposed now, and whatever else the protocol needs to go on. */
  propose(batches: Batches): void;
  /** Whether to look into a message at all, before its checks: not, where a peer sends more than anybody needs. All if absent. */
  admits?(from: ReplicaId, instance: InstanceId, message: Message): boolean;
  /** What must hold for a message to be authentic, or null if it is none for this instance. */
  checks(instance: InstanceId, message: Message): readonly Check[] | null;
  /** False if nothing came of it but one vote more somewhere: then nothing else can have become possible either. */
  receive(from: ReplicaId, instance: InstanceId, message: Message): boolean;
  expire(instance: InstanceId, timer: TimerId): void;
  /** False if nothing came of it that others than the instance could see, as with {@link receive}. */
  complete(job: Job, result: JobResult): boolean;
  /** A peer says how far it is: get what is missing here, and show it views that have passed it by. */
  pursue(from: ReplicaId, status: Status): void;
  /**
   * A newer checkpoint is stable. `own` is the part of the newest one that was taken here and that it covers: what that covers
   * may be forgotten. Null if the state was transferred from peers: the order goes on from the anchor. Throws DecodeError.
   */
  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[];
  /** Of every instance, in their order: for peers and for people. */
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
 * The rules by which a protocol may execute something, stated once more and independently. The checker tells it what happens in a
 * simulation, with Byzantine replicas. Each answer says what is wrong, or is null.
 */
export interface Rulebook {
  sent?(message: Message, from: ReplicaId): string | null;
  /** Signed with a replica's own key, or by its trusted subsystem. */
  signed?(replica: ReplicaId, claim: Claim): string | null;
  /** A correct replica executes this before all others. */
  executed(replica: ReplicaId, delivery: Delivery): string | null;
  /** The same for a client's move to another coordinator. */
  assigned?(replica: ReplicaId, move: Pick<AssignRequest, "client" | "nonce">): string | null;
}

/** A way to make an orderer: `single(agreement)`, `dqbft({ disseminate, order })`. */
export interface OrderingProtocol {
  readonly name: string;
  /** Its own messages, and those of its agreements. */
  readonly messages: MessageTable;
  /** Windows of slots that a correct replica may have executed above the last stable checkpoint; one if absent. */
  readonly windowsMax?: number;
  /** For the checker. Absent if what is executed are decided slots, by themselves or by references as in DQBFT. */
  readonly rulebook?: (context: RulebookContext) => Rulebook;
  create(context: OrdererContext): Orderer;
}
