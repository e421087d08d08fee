import type { JobResult, LogRecord } from "../effects/effects.ts";
import type { Port } from "../effects/port.ts";
import type { Configuration } from "../kernel/configurations.ts";
import type { FaultModel } from "../kernel/fault-model.ts";
import type {
  Digest,
  InstanceId,
  Micros,
  ReplicaId,
  SequenceNumber,
  Ticket,
  TimerId,
  View,
} from "../kernel/ids.ts";
import type { Transit } from "../kernel/transit.ts";
import type { Check } from "../wire/check.ts";
import type { Anchor } from "../wire/peers/anchor.ts";
import type { MessageTable } from "../wire/peers/message-table.ts";
import type { Evidence, Message, Proposal } from "../wire/peers/messages.ts";
import type { Hash, Value } from "../wire/value.ts";

/**
 * The judgement of a new proposal by the layer above the instance: vote for the proposal (`Accept`), keep it
 * without voting until {@link Agreement.reconsider} is called (`Hold`), or reject it as invalid (`Fault`).
 */
export const Verdict = { Accept: 1, Hold: 2, Fault: 3 } as const;
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/**
 * The facts about a view that this replica has entered, taken from the view's NewView message. In protocols
 * with trusted counters they are the same at every correct replica.
 */
export interface Standing {
  readonly view: View;
  /**
   * The highest slot that the view's NewView covers or proposes again. New proposals use higher slots
   * (dqbft.md C4). 0 for view 0.
   */
  readonly maximum: SequenceNumber;
  /**
   * The number of completed view changes, reduced as slots are decided (see {@link faded}). The probation
   * grows with this number (`nvCount` in dqbft.md 4.2). 0 for view 0.
   */
  readonly count: number;
  /**
   * The last slot of the view's probation: `maximum + probation(count)`, or 0 for view 0. During probation,
   * DQBFT orders a slot only once it is committed. Every proposal of the view carries this number.
   */
  readonly extension: number;
  /** The replicas that take turns proposing in the view. Absent if only the primary proposes. */
  readonly leaders?: readonly ReplicaId[];
}

/** The facts about view 0, in which every instance starts. */
export const FIRST_STANDING: Standing = { view: 0, maximum: 0, count: 0, extension: 0 };

/** Agreement on a log of values, independent of the layer that uses it: contract C1 to C10 of dqbft.md 1. */
export interface Agreement {
  /** The current view, or the target view during a view change. */
  readonly view: View;
  /** Whether this replica has entered {@link view}. False during a view change, when it does not vote. */
  readonly active: boolean;
  /** The primary of {@link view}. */
  readonly primary: ReplicaId;
  /** The last view that this replica entered. */
  readonly standing: Standing;
  /**
   * Whether this replica may propose now: it is the primary, in its view, and the next slot is in the window.
   */
  readonly mayPropose: boolean;
  /** The slot that {@link propose} would use. */
  readonly nextSlot: SequenceNumber;
  /**
   * Every slot up to this one is decided with its value known here, or is covered by this replica's state.
   */
  readonly decided: SequenceNumber;
  /**
   * The highest slot for which this replica has seen a proposal, a vote or a certificate, or which a NewView
   * covers.
   */
  readonly known: SequenceNumber;
  /** Whether this slot is decided here and its value known. */
  hasDecided(seq: SequenceNumber): boolean;
  /** Whether the votes show that every correct replica has the value proposed in this slot. */
  isHeldByAll?(seq: SequenceNumber): boolean;
  /** Proposes a value in the next slot and returns that slot. Call only while {@link mayPropose} is true. */
  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber;
  /**
   * The header of this replica's proposal in a slot while the signer is still certifying the proposal,
   * otherwise null. A message that refers to the proposal can then be certified in the same call to the
   * signer.
   */
  draft?(seq: SequenceNumber): Proposal | null;
  /** Handles a message that has passed {@link AgreementProtocol.checks}. */
  receive(from: ReplicaId, message: Message): void;
  /** Called when a timer that this instance set through its port has expired. */
  expire(timer: TimerId): void;
  /** Called with the result of a signing job that this instance requested under `ticket`. */
  complete(ticket: Ticket, result: JobResult): void;
  /** Judges the proposals on hold again, because the superior's verdict may have changed. */
  reconsider(): void;
  /** Starts fetching the slots up to `seq`, which a peer reports as decided. */
  pursue(seq: SequenceNumber): void;
  /**
   * Tells a peer which view this replica is in, so that the peer can obtain the NewView. No effect in view 0.
   */
  show(to: ReplicaId): void;
  /**
   * Starts a view change to `view`, skipping the views between (dqbft.md C6). No effect unless `view` is
   * higher than the current view.
   */
  suspect(view: View): void;
  /**
   * Called when {@link Members.executed} has grown: starts a view change into that configuration. No effect
   * in protocols without trusted subsystems.
   */
  onReadmission(): void;
  /**
   * Moves the low watermark (dqbft.md C5). The slots up to `low` are covered by a stable checkpoint, and this
   * replica has executed them or received their state. `anchor` proves the checkpoint to other replicas.
   */
  advance(low: SequenceNumber, anchor: Anchor): void;
  /** The low watermark. */
  readonly low: SequenceNumber;
  /**
   * A proof, verifiable by any replica, that a slot is decided or can be decided; null if this replica has no
   * such proof (the commit certificate of dqbft.md 2).
   */
  certificate(seq: SequenceNumber): Evidence | null;
  /**
   * Sets the starting point before {@link recover}. The anchor covers the slots up to `low` and is null if
   * `low` is 0. All slots up to `executed` have been executed.
   */
  startFrom(low: SequenceNumber, anchor: Anchor | null, executed: SequenceNumber): void;
  /** Restores one log record, before {@link resume}. Records may come in any order. */
  recover(record: LogRecord): void;
  /** Continues interrupted work after a start or restart, once all log records are restored. */
  resume(): void;
}

/** The layer above an instance. Its methods must queue notifications and not call back into the instance. */
export interface Superior {
  /** Judges a new proposal, without side effects. Never called for the re-proposals of a NewView. */
  judge(proposal: Proposal): Verdict;
  /**
   * The evidence to send with this replica's proposal once the signer has certified the proposal. If this
   * method is absent, the evidence that was passed to `propose` is sent.
   */
  evidence?(proposal: Proposal): readonly Evidence[];
  /**
   * Called when the instance stores a signed proposal of the current view, including one that a NewView
   * proposes again. Any replica can verify the proposal's header.
   */
  proposed(proposal: Proposal): void;
  /**
   * Called when the primary of the current view has signed two different proposals for one slot. The two
   * headers prove this equivocation to any replica.
   */
  contradicted(first: Proposal, second: Proposal): void;
  /** Called when a slot is decided and its value is known. Slots may be decided out of order. */
  committed(seq: SequenceNumber, value: Value): void;
  /**
   * Called when the instance enters a view, and when it resumes a view after a restart. Proposals of earlier
   * views that the view's NewView does not propose again are lost.
   */
  entered(standing: Standing): void;
  /** Called when the instance leaves its view and begins a view change to {@link Agreement.view}. */
  left(): void;
  /**
   * Called when the instance learns of a stable checkpoint above the slots that this replica has executed.
   * The replica must then fetch that checkpoint's state.
   */
  outrun(anchor: Anchor): void;
  /** A replica that waits for this value's decision. Votes that go to one collector may go to it too. */
  secondCollector?(value: Value): ReplicaId | undefined;
}

export interface AgreementParameters {
  /** The number of slots between the low and the high watermark. */
  readonly window: number;
  /** How long a replica waits for a missing message before it asks its peers again. */
  readonly pullDelay: Micros;
  /**
   * How long a view change may take before the next view is tried. The time grows after failed view changes
   * (hybster.md 6.6, pbft.md 11).
   */
  readonly viewChangeDelay: Micros;
}

/**
 * The identities (keys) of the replicas' trusted subsystems (hybster.md 10.1). A configuration is one table
 * of all identities. A subsystem that lost its memory gets a new identity through an ordered command, an
 * readmission, which starts the next configuration. A view's number encodes its configuration
 * (`kernel/configurations.ts`).
 */
export interface Members {
  /** The newest configuration whose key table is known. */
  readonly configuration: Configuration;
  /** The newest configuration whose readmission this replica has executed. */
  readonly executed: Configuration;
  /** The configuration that admitted this replica's identity, or infinity if none has. */
  readonly ownSince: Configuration;
  /** The configuration that admitted the identity which `replica` has in `configuration`. */
  since(replica: ReplicaId, configuration: Configuration): Configuration;
  /**
   * The digest of a configuration's key table. Null for the genesis configuration, to which every signature
   * is already bound, and for a configuration that is not known yet.
   */
  table(configuration: Configuration): Digest | null;
}

/** The members of a cluster in which no new identity is ever admitted. */
export const GENESIS_MEMBERS: Members = {
  configuration: 0,
  executed: 0,
  ownSince: 0,
  since: () => 0,
  table: () => null,
};

/** The facts about an instance that are needed to authenticate its messages. */
export interface InstanceAddress {
  readonly instance: InstanceId;
  /** The primary of view 0. The primary of view v is `(home + v) mod n`. */
  readonly home: ReplicaId;
  readonly faults: FaultModel;
  readonly members: Members;
  /**
   * The last slot of this instance that a stable checkpoint (the anchor) covers, or null if the anchor's page
   * is invalid. Does not verify the anchor's certificate.
   */
  readonly lowOf: (anchor: Anchor) => SequenceNumber | null;
  /** The number of probation slots after `count` view changes, or 0 without probation (dqbft.md 4.2). */
  readonly probation: (count: number) => number;
  readonly hash: Hash;
  /**
   * Present only if several leaders take turns in the log, as in MirBFT. The leaders of a view are the
   * senders of the view changes that its NewView names.
   */
  readonly leadership?: Leadership;
}

/** Questions that an instance with several leaders asks the layer above during a view change. */
export interface Leadership {
  /**
   * Whether a replica is suspected and should not lead; never true of this replica. The next NewView omits
   * that replica's view change if there are enough others.
   */
  doubts(replica: ReplicaId): boolean;
  /**
   * Votes for a valid NewView, and returns whether the replicas have agreed that it is the only one for its
   * view. A backup does not enter the view before they have.
   */
  isAgreed(view: View, newView: Digest): boolean;
}

/** Everything that an agreement instance receives from its surroundings when it is created. */
export interface AgreementContext extends InstanceAddress {
  readonly self: ReplicaId;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** The layer above the instance, which judges proposals and is told of decided slots and view changes. */
  readonly superior: Superior;
  readonly parameters: AgreementParameters;
  /**
   * Replicas that recently kept an instance waiting. All instances of this replica share the set, so that a
   * dead peer causes one timeout rather than one per instance. Only a hint: a wrong entry costs extra
   * messages.
   */
  readonly silent: Set<ReplicaId>;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
}

/** A protocol that can serve as an instance. */
export interface AgreementProtocol {
  readonly name: string;
  readonly messages: MessageTable;
  /**
   * Whether replicas send their votes only to the primary. Another replica can collect the votes instead, by
   * sending a Pull to all replicas.
   */
  readonly primaryCollects?: boolean;
  /**
   * The names under which recordings show an instance's timers, by timer id. A timer without a name is shown
   * by its number.
   */
  readonly timerNames?: Readonly<Record<TimerId, string>>;
  create(context: AgreementContext): Agreement;
  /** The checks that authenticate the message, or null if it does not belong to this protocol. */
  checks(address: InstanceAddress, message: Message): readonly Check[] | null;
}

/** The primary of a view: the instance's home in view 0, then round robin. */
export function primaryOf(
  address: { readonly home: ReplicaId; readonly faults: { readonly n: number } },
  view: View,
): ReplicaId {
  return (address.home + view) % address.faults.n;
}

/**
 * The number of view changes that still count towards the length of a probation (`c(x)` in dqbft.md 4.2).
 * `count` drops by one for each probation length of slots decided between the probation's end and the slot
 * `reached`. Without probation the count is not reduced.
 */
export function faded({ maximum, count, extension }: Standing, reached: SequenceNumber): number {
  const length = extension - maximum;
  if (length <= 0) return count;
  return Math.max(0, count - Math.floor(Math.max(0, reached - extension) / length));
}

/**
 * Passes a vote to an instance and returns whether its view or progress changed. Most votes change neither,
 * so the layer above can skip its own work.
 */
export function movesByVote(agreement: Agreement, from: ReplicaId, vote: Message): boolean {
  const { view, active, known, decided } = agreement;
  agreement.receive(from, vote);
  return hasMoved(agreement, { view, active, known, decided });
}

/** Like {@link movesByVote}, for the result of a job. */
export function movesByResult(agreement: Agreement, ticket: Ticket, result: JobResult): boolean {
  const { view, active, known, decided } = agreement;
  agreement.complete(ticket, result);
  return hasMoved(agreement, { view, active, known, decided });
}

/** Whether the instance's view, its taking part in that view, or its known or decided slots have changed. */
function hasMoved(now: Agreement, before: Pick<Agreement, "view" | "active" | "known" | "decided">): boolean {
  const stays = now.view === before.view && now.active === before.active;
  return !stays || now.known !== before.known || now.decided !== before.decided;
}
