import type { Digest, ReplicaId, SequenceNumber, View } from "../../kernel/ids.ts";
import type { Anchor } from "../../wire/anchor.ts";
import { u48 } from "../../wire/fields.ts";
import { type MessageClass, messageClass } from "../../wire/message-class.ts";
import { type Message, MessageKind, type Signed } from "../../wire/messages.ts";
import type { PbftNewView } from "../shared/untrusted/messages.ts";

/** Maximum number of digests that a view change reports for one slot. */
export const DIGESTS_PER_SLOT_MAX = 16;

/**
 * States that a value was prepared: pre-prepared by the primary, and prepared by enough other replicas. With
 * signatures, the certificate is a proof. With MACs it is only the sender's assertion, and `certificate` and
 * `votes` are empty. It is also written to the log.
 */
export class PreparedCertificate implements Message {
  readonly kind: MessageKind = MessageKind.PbftPrepared;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  /** The `extension` field of the pre-prepare's header, needed to verify the primary's signature. */
  readonly extension: number;
  /** The primary's signature of the header. */
  readonly certificate: Uint8Array;
  /** Signed Prepares, in ascending order of their signers. */
  readonly votes: readonly Signed[];

  constructor(fields: Omit<PreparedCertificate, "kind">) {
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.extension = fields.extension;
    this.certificate = fields.certificate;
    this.votes = fields.votes;
  }
}

/**
 * A digest that a replica pre-prepared, and the latest view in which it did so: an entry of PBFT's set `Q`
 * (pbft.md 7).
 */
export interface PrePrepared {
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  readonly view: View;
}

/**
 * A replica asks for a higher view, and reports the slots that the new view must preserve (pbft.md 7 and 8).
 */
export class PbftViewChange implements Message {
  readonly kind: MessageKind = MessageKind.PbftViewChange;
  /** The view that the sender asks for. */
  readonly view: View;
  readonly sender: ReplicaId;
  /** The newest stable checkpoint that the sender knows; null before the first. */
  readonly anchor: Anchor | null;
  /** PBFT's set `P`: the sender's newest prepared certificate of each slot, in ascending order of slots. */
  readonly prepared: readonly PreparedCertificate[];
  /**
   * PBFT's set `Q`: the digests that the sender pre-prepared, in ascending order of slots, then of digests.
   * Empty in the signature variant.
   */
  readonly preprepared: readonly PrePrepared[];
  /** `c` of dqbft.md 4.2: the number of established view changes, which decays as slots are decided. */
  readonly count: number;
  /** The sender's signature of the other fields. Empty in the MAC variant. */
  readonly signature: Uint8Array;

  constructor(fields: Omit<PbftViewChange, "kind">) {
    this.view = fields.view;
    this.sender = fields.sender;
    this.anchor = fields.anchor;
    this.prepared = fields.prepared;
    this.preprepared = fields.preprepared;
    this.count = fields.count;
    this.signature = fields.signature;
  }
}

/** Forwards another replica's view change. The forwarder vouches for its authenticity (pbft.md 7). */
export class PbftViewChangeForward implements Message {
  readonly kind: MessageKind = MessageKind.PbftViewChangeForward;
  readonly viewChange: PbftViewChange;

  constructor(viewChange: PbftViewChange) {
    this.viewChange = viewChange;
  }
}

/**
 * A replica's signed statement that it sent Commit for this digest. Enough statements are transferable
 * evidence of a decision (dqbft.md 2, H30).
 */
export class CommitStatement implements Message {
  readonly kind: MessageKind = MessageKind.CommitStatement;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  readonly signer: ReplicaId;
  readonly signature: Uint8Array;

  constructor(fields: Omit<CommitStatement, "kind">) {
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.signer = fields.signer;
    this.signature = fields.signature;
  }
}

/** Asks for commit statements about a slot. */
export interface FetchStatement extends Message {
  readonly seq: SequenceNumber;
}
export const FetchStatement: MessageClass<FetchStatement> = messageClass(
  "FetchStatement",
  MessageKind.FetchStatement,
  { seq: u48 },
);

/** A replica's durable state of view changes. It is written to the log and never sent. */
export class PbftViewState implements Message {
  readonly kind: MessageKind = MessageKind.PbftViewState;
  /** The replica's own view change for the view that it is in or is changing to. */
  readonly viewChange: PbftViewChange;
  /** The NewView of the last view that the replica entered; null for view 0. */
  readonly newView: PbftNewView | null;

  constructor(viewChange: PbftViewChange, newView: PbftNewView | null) {
    this.viewChange = viewChange;
    this.newView = newView;
  }
}
