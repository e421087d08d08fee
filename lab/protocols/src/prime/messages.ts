import type { Digest, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { REPLICAS_MAX, ROOT } from "@destiny/core/kernel/ids";
import type { StatementClaim } from "@destiny/core/wire/claim";
import {
  certificate,
  digest,
  type Fields,
  flag,
  list,
  messageOf,
  numbers,
  oneOf,
  record,
  u16,
  u32,
  u48,
  value,
} from "@destiny/core/wire/fields";
import { ASSIGNMENT_BYTES, ASSIGNMENTS } from "@destiny/core/wire/peers/assignments";
import { type MessageClass, messageClass } from "@destiny/core/wire/peers/message-class";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import type { AssignRequest, Message, MessageKind } from "@destiny/core/wire/peers/messages";
import type { Hash, Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

/** Kinds of Prime's messages on the wire and in the log. The range 144 to 159 is reserved for them. */
export const PrimeKind = {
  Batch: 144,
  Acks: 145,
  Summary: 146,
  Pull: 147,
  Probe: 148,
  Pace: 149,
} as const;

const Tag = { Batch: 0x5042, Summary: 0x5053 } as const; // "PB", "PS"
/** Maximum number of acknowledgements in one message. */
export const ACKS_MAX: number = 16 * REPLICAS_MAX;
const ACK_BYTES = 41;
const WANTED_BYTES = 8;

/** Identifies a batch by its coordinator and its number. Each coordinator numbers its batches from 1. */
export interface BatchName {
  readonly coordinator: ReplicaId;
  readonly number: SequenceNumber;
}

/** A batch of commands that a coordinator broadcasts, numbered in that coordinator's own sequence. */
export class PrimeBatch implements Message, BatchName {
  readonly kind: MessageKind = PrimeKind.Batch;
  readonly coordinator: ReplicaId;
  readonly number: SequenceNumber;
  readonly value: Value;
  /** Clients that move to other coordinators once the commands have executed. */
  readonly assignments: readonly AssignRequest[];
  /** Digest of the coordinator, number, value and assignments. */
  readonly digest: Digest;

  private constructor(fields: Omit<PrimeBatch, "kind">) {
    this.coordinator = fields.coordinator;
    this.number = fields.number;
    this.value = fields.value;
    this.assignments = fields.assignments;
    this.digest = fields.digest;
  }

  static of(fields: Omit<PrimeBatch, "kind" | "digest">, hash: Hash): PrimeBatch {
    const { coordinator, number, value, assignments } = fields;
    const out = new Writer(48 + assignments.length * ASSIGNMENT_BYTES);
    out.u16(Tag.Batch).u16(coordinator).u48(number).digest(value.digest);
    ASSIGNMENTS.write(assignments, out);
    return new PrimeBatch({ ...fields, digest: hash(out.finish()) });
  }
}

/** One replica's acknowledgement of a batch. */
export interface BatchAck extends BatchName {
  readonly digest: Digest;
  /**
   * True if the sender knows that a quorum acknowledged the batch. False if this is only the sender's own
   * acknowledgement: a promise never to acknowledge another batch with this number.
   */
  readonly isCertified: boolean;
}

/** Acknowledges batches of any coordinators. */
export class PrimeAcks implements Message {
  readonly kind: MessageKind = PrimeKind.Acks;
  readonly acks: readonly BatchAck[];

  constructor(acks: readonly BatchAck[]) {
    this.acks = acks;
  }
}

/** A replica's signed statement of the batches that it holds: one row of a matrix (prime.md 4). */
export class PrimeSummary implements Message {
  readonly kind: MessageKind = PrimeKind.Summary;
  readonly signer: ReplicaId;
  /**
   * The signer has abandoned its own batches below this number, except those that are already eligible for
   * execution (prime.md 8).
   */
  readonly start: SequenceNumber;
  /** By coordinator: the signer holds all that coordinator's batches up to this number, each certified. */
  readonly reached: readonly SequenceNumber[];
  readonly signature: Uint8Array;

  constructor(fields: Omit<PrimeSummary, "kind">) {
    this.signer = fields.signer;
    this.start = fields.start;
    this.reached = fields.reached;
    this.signature = fields.signature;
  }
}

/**
 * The claim signed for a summary. It holds only the summary's digest, because signers take short messages.
 */
export function summaryClaim(
  { signer, start, reached }: Omit<PrimeSummary, "kind" | "signature">,
  hash: Hash,
): StatementClaim {
  const content = new Writer(16 + 6 * reached.length).u16(signer).u48(start);
  numbers.write(reached, content);
  const message = new Writer(34).u16(Tag.Summary).digest(hash(content.finish())).finish();
  return { type: "statement", instance: ROOT, message };
}

const BATCH_NAME: Fields<BatchName> = { coordinator: u16, number: u48 };

/** Requests the receiver's acknowledgements for each listed coordinator, from the given batch number on. */
export interface PrimePull extends Message {
  readonly wanted: readonly BatchName[];
  /** Whether the receiver should send the batches as well as its acknowledgements. */
  readonly values: boolean;
}
export const PrimePull: MessageClass<PrimePull> = messageClass("PrimePull", PrimeKind.Pull, {
  values: flag,
  wanted: list(record(BATCH_NAME), REPLICAS_MAX, WANTED_BYTES),
});

const STEPS = ["ping", "pong", "result"] as const;

/**
 * Measures a round trip, in ticks. A ping carries the sender's clock and the pong echoes it; the sender of
 * the ping then reports the elapsed time to the responder as the result.
 */
export interface PrimeProbe extends Message {
  readonly step: (typeof STEPS)[number];
  readonly ticks: number;
}
export const PrimeProbe: MessageClass<PrimeProbe> = messageClass("PrimeProbe", PrimeKind.Probe, {
  step: oneOf(STEPS),
  ticks: u32,
});

/**
 * Reports the turnaround of this view's primary as the sender measured it, and the turnaround that the sender
 * could guarantee as primary, both in ticks (prime.md 6).
 */
export interface PrimePace extends Message {
  readonly view: View;
  readonly turnaround: number;
  /** {@link UNKNOWN} until the sender knows enough round-trip times. */
  readonly bound: number;
}
export const PrimePace: MessageClass<PrimePace> = messageClass("PrimePace", PrimeKind.Pace, {
  view: u48,
  turnaround: u32,
  bound: u32,
});

/** Stands for a duration that has not been measured. It is larger than every measured duration. */
export const UNKNOWN = 0xffff_ffff;

const ACK = record<BatchAck>({ ...BATCH_NAME, digest, isCertified: flag });

/** Messages of Prime. */
export const PRIME_MESSAGES: MessageTable = {
  [PrimeKind.Batch]: {
    name: "PrimeBatch",
    log: "value",
    roles: ["proposal"],
    costsLike: "PrePrepare",
    ...messageOf({ ...BATCH_NAME, value, assignments: ASSIGNMENTS }, PrimeBatch.of),
  },
  [PrimeKind.Acks]: {
    name: "PrimeAcks",
    votesIn: (message) => (message as PrimeAcks).acks.length,
    roles: ["vote"],
    ...messageOf({ acks: list(ACK, ACKS_MAX, ACK_BYTES) }, ({ acks }) => new PrimeAcks(acks)),
  },
  [PrimeKind.Summary]: {
    name: "PrimeSummary",
    log: "state",
    roles: ["proof"],
    ...messageOf(
      { signer: u16, start: u48, reached: numbers, signature: certificate },
      (fields) => new PrimeSummary(fields),
    ),
  },
  [PrimeKind.Pull]: { ...PrimePull.entry, limited: true },
  [PrimeKind.Probe]: { ...PrimeProbe.entry, fixedSize: true },
  [PrimeKind.Pace]: { ...PrimePace.entry, fixedSize: true },
};
