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
import type { Anchor } from "../wire/anchor.ts";
import type { Check } from "../wire/check.ts";
import type { MessageTable } from "../wire/message-table.ts";
import type { Evidence, Message, Proposal } from "../wire/messages.ts";
import type { Hash, Value } from "../wire/value.ts";

/** The superior's judgement of a new proposal: vote for it, hold it until `reconsider`, or reject it. */
export const Verdict = { Accept: 1, Hold: 2, Fault: 3 } as const;
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** A view that this replica has entered: its NewView is accepted. The same at every correct replica of the hybrid family. */
export interface Standing {
  readonly view: View;
  /**
   * Highest slot that the view's NewView covers or re-proposes. New proposals lie above it (C4). 0 for view
   * 0.
   */
  readonly maximum: SequenceNumber;
  /**
   * Number of established view changes, reduced as slots are decided (see {@link faded}). Probation grows
   * with this number (dqbft.md 4.2, `nvCount`). 0 for view 0.
   */
  readonly count: number;
  /** `x` of every proposal of the view: the last slot of its probation, `maximum + probation(count)`. 0 for view 0. */
  readonly extension: number;
  /** The replicas that take turns proposing in the view. Absent if only the primary proposes. */
  readonly leaders?: readonly ReplicaId[];
}

/** The standing in which every instance starts. */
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
  /** Whether this replica may propose now: it is the primary, in its view, and the next slot is in the window. */
  readonly mayPropose: boolean;
  /** The slot that {@link propose} would use. */
  readonly nextSlot: SequenceNumber;
  /** Every slot up to this one is decided here and its value known, or covered by the state that we have. */
  readonly decided: SequenceNumber;
  /** The highest slot for which this replica has seen a proposal, a vote or a certificate, or which a NewView covers. */
  readonly known: SequenceNumber;
  /** Whether this slot is decided here and its value known. */
  hasDecided(seq: SequenceNumber): boolean;
  /** Proposes at the next slot, which it returns. Only when {@link mayPropose}. */
  propose(value: Value, evidence: readonly Evidence[]): SequenceNumber;
  /**
   * The header of this replica's proposal while its signer is certifying it, otherwise null. A message that
   * refers to the proposal can then be certified together with it.
   */
  draft?(seq: SequenceNumber): Proposal | null;
  /** Handles a message that has passed {@link AgreementProtocol.checks}. */
  receive(from: ReplicaId, message: Message): void;
  expire(timer: TimerId): void;
  complete(ticket: Ticket, result: JobResult): void;
  /** Judges the proposals on hold again, because the superior's verdict may have changed. */
  reconsider(): void;
  /** Starts fetching the slots up to `seq`, which a peer reports as decided. */
  pursue(seq: SequenceNumber): void;
  /**
   * Tells a peer which view this replica is in, so that the peer can obtain the NewView. No effect in view 0.
   */
  show(to: ReplicaId): void;
  /** Starts a view change to `view`, skipping the views between (C6). No effect unless `view` is higher. */
  suspect(view: View): void;
  /**
   * Called when {@link Members.executed} has grown: starts a view change into that configuration. No effect
   * in protocols without trusted subsystems.
   */
  reconfigure(): void;
  /**
   * Sets the low watermark from outside (C5): slots up to `low` are covered by a stable checkpoint, which the anchor
   * proves to others, and executed here or part of a state that was transferred.
   */
  advance(low: SequenceNumber, anchor: Anchor): void;
  /** The low watermark. */
  readonly low: SequenceNumber;
  /**
   * Transferable proof that a slot is decided or can be decided, or null if this replica has none (dqbft.md
   * 2, Committed).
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
   * The evidence to send with this replica's proposal once it is certified. Without this method, the evidence
   * that was passed to `propose` is sent.
   */
  evidence?(proposal: Proposal): readonly Evidence[];
  /** A certified proposal of the present view was accepted into the log, re-proposals too; its header is transferable. */
  proposed(proposal: Proposal): void;
  /** The primary of the present view has signed two proposals for one slot; the headers of both are transferable. */
  contradicted(first: Proposal, second: Proposal): void;
  /** A slot is decided. Slots may be decided out of order. */
  committed(seq: SequenceNumber, value: Value): void;
  /** A view was entered, the first one after a restart too. Proposals of earlier views that it does not re-propose are gone. */
  entered(standing: Standing): void;
  /** The instance has left its view and is changing to {@link Agreement.view}. */
  left(): void;
  /** The instance has moved to a stable checkpoint above what is executed here: the state must be transferred. */
  outrun(anchor: Anchor): void;
}

export interface AgreementParameters {
  /** Slots between the watermarks. */
  readonly window: number;
  /** How long to wait before asking again for what is missing. */
  readonly pullDelay: Micros;
  /** How long a view change may take before the next view is tried, doubling (hybster.md 6.6, pbft.md 11). */
  readonly viewChangeDelay: Micros;
}

/**
 * Which trusted subsystems speak for the replicas (hybster.md 10.1). A view names its configuration (`kernel/configurations.ts`);
 * each admission makes a new one, in which one replica has another identity.
 */
export interface Members {
  /** The newest configuration whose key table is known. */
  readonly configuration: Configuration;
  /** The newest configuration whose admission this replica has executed. */
  readonly executed: Configuration;
  /** The configuration that admitted this replica's identity, or infinity if none has. */
  readonly ownSince: Configuration;
  /** The configuration that admitted the identity which `replica` has in `configuration`. */
  since(replica: ReplicaId, configuration: Configuration): Configuration;
  /**
   * Digest of a configuration's key table. Null for the genesis configuration, which the preamble already
   * names, and for a configuration that is not known yet.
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
  /** Primary of view 0; that of view v is `(home + v) mod n`. */
  readonly home: ReplicaId;
  readonly faults: FaultModel;
  readonly members: Members;
  /**
   * The last slot of this instance that an anchor covers, or null if the anchor's page is invalid. Does not
   * verify the anchor's certificate.
   */
  readonly lowOf: (anchor: Anchor) => SequenceNumber | null;
  /** The number of probation slots after `count` view changes, or 0 without probation (dqbft.md 4.2). */
  readonly probation: (count: number) => number;
  readonly hash: Hash;
  /** Present if the log has several leaders: the replicas whose view changes the NewView names. */
  readonly leadership?: Leadership;
}

/** Questions that an instance with several leaders asks the layer above during a view change. */
export interface Leadership {
  /**
   * Whether a replica should not lead; never true of this replica. The next NewView omits that replica's view
   * change if there are enough others.
   */
  doubts(replica: ReplicaId): boolean;
  /** Whether this NewView is agreed to be the only one for its view. The view is not entered before that. */
  isAgreed(view: View, newView: Digest): boolean;
}

export interface AgreementContext extends InstanceAddress {
  readonly self: ReplicaId;
  readonly port: Port;
  readonly superior: Superior;
  readonly parameters: AgreementParameters;
  /**
   * Replicas that recently kept an instance waiting. All instances of this replica share the set, so that a
   * dead peer causes one timeout rather than one per instance. Only a hint: a wrong entry costs extra
   * messages.
   */
  readonly silent: Set<ReplicaId>;
}

/** A protocol that can serve as an instance. */
export interface AgreementProtocol {
  readonly name: string;
  readonly messages: MessageTable;
  /** Whether votes go to the primary alone. Another replica can then collect them instead, by sending a Pull to all. */
  readonly primaryCollects?: boolean;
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
 * `c(x)` of dqbft.md 4.2: the view change count, reduced by one for each probation length of slots decided
 * after the probation ended. Without probation the count is not reduced.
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

function hasMoved(now: Agreement, before: Pick<Agreement, "view" | "active" | "known" | "decided">): boolean {
  const stays = now.view === before.view && now.active === before.active;
  return !stays || now.known !== before.known || now.decided !== before.decided;
}
