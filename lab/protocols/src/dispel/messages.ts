import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { DIGEST_BYTES, REPLICAS_MAX } from "@destiny/core/kernel/ids";
import {
  digest,
  type Field,
  flag,
  list,
  messageOf,
  nullable,
  u16,
  u48,
  value,
} from "@destiny/core/wire/fields";
import { ASSIGNMENT_BYTES, ASSIGNMENTS } from "@destiny/core/wire/peers/assignments";
import { type MessageClass, messageClass } from "@destiny/core/wire/peers/message-class";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import type { AssignRequest, Message, MessageKind } from "@destiny/core/wire/peers/messages";
import { DecodeError } from "@destiny/core/wire/reader";
import type { Hash, Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

/** Kinds of Dispel's messages on the wire and in the log. The range 176 to 191 is reserved for them. */
export const DispelKind = {
  Batch: 176,
  Votes: 177,
  Decided: 178,
  Pull: 179,
} as const;

const BATCH_TAG = 0x4450; // "DP"
/**
 * Maximum votes in one message. Per batch, a replica casts two for the broadcast and about three per round.
 */
const VOTES_MAX = 64 * REPLICAS_MAX;
const VOTE_BYTES_MIN = 6;

/** A non-empty subset of {0, 1} as a bit mask: bit 0 stands for the value 0, and bit 1 for the value 1. */
export type Values = 1 | 2 | 3;
export const ZERO: Values = 1;
export const ONE: Values = 2;
export const BOTH: Values = 3;

/** A vote in a batch's reliable broadcast: echo (the sender has the batch) or ready (a quorum echoed it). */
export interface BroadcastVote {
  readonly type: "echo" | "ready";
  readonly proposer: ReplicaId;
  readonly digest: Digest;
}

/** A vote in the binary consensus on whether the epoch includes a batch (dispel.md 5). */
export interface RoundVote {
  readonly type: "estimate" | "suggestion" | "support";
  readonly proposer: ReplicaId;
  readonly round: number;
  readonly values: Values;
}

export type DispelVote = BroadcastVote | RoundVote;

const TYPES = ["echo", "ready", "estimate", "suggestion", "support"] as const;

/** The batch that one replica proposes for an epoch. */
export class DispelBatch implements Message {
  readonly kind: MessageKind = DispelKind.Batch;
  readonly epoch: SequenceNumber;
  readonly proposer: ReplicaId;
  readonly value: Value;
  /** Clients that move to other coordinators once the commands have executed. */
  readonly assignments: readonly AssignRequest[];
  /** Digest of the epoch, proposer, value and assignments. */
  readonly digest: Digest;

  private constructor(fields: Omit<DispelBatch, "kind" | "isEmpty">) {
    this.epoch = fields.epoch;
    this.proposer = fields.proposer;
    this.value = fields.value;
    this.assignments = fields.assignments;
    this.digest = fields.digest;
  }

  static of(fields: Omit<DispelBatch, "kind" | "isEmpty" | "digest">, hash: Hash): DispelBatch {
    const { epoch, proposer, value, assignments } = fields;
    const out = new Writer(48 + assignments.length * ASSIGNMENT_BYTES);
    out.u16(BATCH_TAG).u48(epoch).u16(proposer).digest(value.digest);
    ASSIGNMENTS.write(assignments, out);
    return new DispelBatch({ ...fields, digest: hash(out.finish()) });
  }

  get isEmpty(): boolean {
    return this.value.bytes.length === 0 && this.assignments.length === 0;
  }
}

/**
 * Votes of one replica in one epoch, sent together. In the log, one record holds all its votes of an epoch.
 */
export class DispelVotes implements Message {
  readonly kind: MessageKind = DispelKind.Votes;
  readonly epoch: SequenceNumber;
  /** The sender knows the outcomes of all epochs up to this one. */
  readonly decided: SequenceNumber;
  /**
   * True if this message retransmits all the sender's votes in this epoch. A receiver that knows the epoch's
   * outcome replies with that outcome.
   */
  readonly again: boolean;
  readonly votes: readonly DispelVote[];

  constructor(fields: Omit<DispelVotes, "kind">) {
    this.epoch = fields.epoch;
    this.decided = fields.decided;
    this.again = fields.again;
    this.votes = fields.votes;
  }
}

/** One replica's statement of an epoch's outcome: the batches that it includes. Also a log record. */
export interface DispelDecided extends Message {
  readonly epoch: SequenceNumber;
  /** By proposer: the digest of its batch, or null if the batch is excluded. */
  readonly batches: readonly (Digest | null)[];
}
export const DispelDecided: MessageClass<DispelDecided> = messageClass("DispelDecided", DispelKind.Decided, {
  epoch: u48,
  batches: list(nullable(digest), REPLICAS_MAX, 1),
});

/** Asks a peer for the batches of an epoch that have these digests. */
export interface DispelPull extends Message {
  readonly epoch: SequenceNumber;
  readonly digests: readonly Digest[];
}
export const DispelPull: MessageClass<DispelPull> = messageClass("DispelPull", DispelKind.Pull, {
  epoch: u48,
  digests: list(digest, REPLICAS_MAX, DIGEST_BYTES),
});

const VOTE: Field<DispelVote> = {
  write(vote, out) {
    out.u8(TYPES.indexOf(vote.type)).u16(vote.proposer);
    if ("digest" in vote) out.digest(vote.digest);
    else out.u16(vote.round).u8(vote.values);
  },
  read(input) {
    const type = TYPES[input.u8()];
    if (type === undefined) throw new DecodeError("an unknown type of vote");
    const proposer = input.u16();
    if (type === "echo" || type === "ready") return { type, proposer, digest: input.digest() };
    const round = input.u16();
    const values = input.u8();
    const isSubset = values === ZERO || values === ONE || (values === BOTH && type === "support");
    if (round === 0 || !isSubset) throw new DecodeError("a vote for nothing");
    return { type, proposer, round, values };
  },
};

/** Messages of Dispel. */
export const DISPEL_MESSAGES: MessageTable = {
  [DispelKind.Batch]: {
    name: "DispelBatch",
    log: "value",
    roles: ["proposal"],
    costsLike: "PrePrepare",
    ...messageOf({ epoch: u48, proposer: u16, value, assignments: ASSIGNMENTS }, DispelBatch.of),
  },
  [DispelKind.Votes]: {
    name: "DispelVotes",
    votesIn: (message) => (message as DispelVotes).votes.length,
    roles: ["vote"],
    ...messageOf(
      { epoch: u48, decided: u48, again: flag, votes: list(VOTE, VOTES_MAX, VOTE_BYTES_MIN) },
      (fields) => new DispelVotes(fields),
    ),
  },
  [DispelKind.Decided]: { ...DispelDecided.entry, log: "proof", roles: ["answer"] },
  [DispelKind.Pull]: { ...DispelPull.entry, limited: true },
};
