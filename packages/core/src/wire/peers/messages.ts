import type { Digest, InstanceId, ReplicaId, SequenceNumber, View } from "../../kernel/ids.ts";
import type { Authenticity } from "../check.ts";
import type { ClientId } from "../clients/client-id.ts";
import type { Value } from "../value.ts";

/**
 * The byte that identifies the type of a message on the wire and in the log. A number is never reused for
 * another type. Protocols that are not listed here define their kinds in their own folders: HotStuff has 96
 * to 111, RCC 112 to 127. The numbers from 192 are for users' protocols (`own/definition.ts`).
 */
export const MessageKind = {
  /** Linear Hybster: the primary's proposal, counter-certified. */
  Prepare: 1,
  /** Linear Hybster: a replica's share, sent to the collector. */
  CommitSig: 2,
  /** Linear Hybster: the collector's aggregate, a transferable commit certificate. */
  Commit: 3,
  /** Linear Hybster: a replica leaves its view. */
  ViewChange: 4,
  /** Linear Hybster: the new primary opens a view. */
  NewView: 5,
  /** Linear Hybster: a replica found a NewView valid. */
  NewViewAck: 6,
  /** Linear Hybster, in the log only: a replica's durable state of view changes. */
  ViewState: 7,
  /** Asks for the messages of slots that the sender has missed. */
  Pull: 8,
  /** Asks for values by their digests. */
  FetchBodies: 9,
  /** A value, in answer to FetchBodies. */
  Body: 10,
  /** Asks for the NewView of a view and the proof that the view is established. */
  FetchNewView: 11,
  /**
   * Linear Hybster, in the store's keys only: the certified header that completes the proposer's logged
   * draft.
   */
  PrepareCertificate: 12,
  ExecSig: 16,
  ExecProof: 17,
  CheckpointSig: 18,
  CheckpointProof: 19,
  Status: 20,
  AssignRequest: 21,
  /** A stable checkpoint with the orderer's part of the state: in view changes, and in the log. */
  Anchor: 22,
  /** A replica's signed suspicion of a view of one instance. */
  Complaint: 23,
  /** A client's request, on its way to its coordinator. */
  Forward: 24,
  /** DQBFT: relays the header of a proposal of a dissemination instance (D-instance) to another replica. */
  HeaderRelay: 25,
  /** DQBFT: the sender needs the batch of a slot that is ordered but not yet decided in its D-instance. */
  Need: 26,
  Rejoin: 28,
  Challenge: 29,
  Health: 30,
  Reinstate: 31,
  /** PBFT's messages have the numbers 32 to 47. */
  PrePrepare: 32,
  PbftPrepare: 33,
  PbftCommit: 34,
  PbftViewChange: 35,
  PbftViewChangeAck: 36,
  PbftNewView: 37,
  PbftViewChangeForward: 38,
  /** PBFT: "I sent Commit for this digest", signed: transferable evidence of a decision. */
  CommitStatement: 39,
  /** PBFT, in the log only: a replica's durable state of view changes. */
  PbftViewState: 40,
  PbftStatus: 41,
  /**
   * PBFT: the sender has decided this digest. One such message proves nothing, but enough matching ones
   * decide the slot (pbft.md 12.5). Also in the log.
   */
  PbftDecided: 42,
  /** PBFT: commit statements of enough replicas, as a certificate. */
  PbftEvidence: 43,
  /** PBFT: a prepared certificate, in view changes and in the log. */
  PbftPrepared: 44,
  /** PBFT: asks for a commit statement. */
  FetchStatement: 45,
  /** SBFT's messages have the numbers 64 to 79. SBFT uses PBFT's PrePrepare and NewView. */
  SbftShare: 64,
  SbftPrepare: 65,
  SbftCommitShare: 66,
  /** SBFT: the transferable proof of a decision on the fast path, signed by all but c replicas. */
  SbftFast: 67,
  /** SBFT: the transferable proof of a decision on the slow path: a quorum holds a prepare certificate. */
  SbftSlow: 68,
  SbftViewChange: 69,
  SbftViewChangeForward: 70,
  /** SBFT, in the log only: a replica's durable state of view changes. */
  SbftViewState: 71,
  /**
   * Hybster, 80 to 95: a backup's certificate over a proposal, broadcast to all replicas. Hybster uses the
   * proposals and view changes of Linear Hybster.
   */
  HybsterCommit: 80,
  /** Hybster: the transferable proof of a decision: the certificates of the primary and of enough backups. */
  HybsterCertificate: 81,
  /** The messages of state transfer have the numbers 49 to 55. 48 asked for pages of a flat state. */
  StatePages: 49,
  StateDeclined: 50,
  FetchNodes: 51,
  /** In the log only: the key tables of all configurations. */
  Roster: 56,
  /** Two proposals that a primary has signed for one slot. */
  Contradiction: 57,
  /**
   * The newest milestone of each replica: a counter that a replica logs and announces after it has signed
   * something. A replica whose peers know a higher value runs on old data. Also a log record.
   */
  Milestones: 58,
  /** Certified reads: asks a peer to sign its answer to a question. */
  ReadAsk: 59,
  ReadShare: 60,
  ReadFollow: 55,
  /** Linearizable reads of a gateway: asks a member how far it has executed. */
  Poll: 61,
  PollAnswer: 62,
  /** Reads for which all members vouch. */
  VouchAsk: 188,
  VouchAnswer: 189,
  VouchAgain: 190,
  /** Asks the members whether they have other results for recent entries. */
  ResultsAsk: 15,
  ResultsAnswer: 63,
  ClockAsk: 52,
  ClockAnswer: 53,
  /** A share of the certificate that ends an epoch. Also in the log. */
  HandoverShare: 13,
  /** A learner asks for the newest stable checkpoint. */
  FetchAnchor: 14,
} as const;
export type MessageKind = number;

/** A message between replicas. Messages are immutable, because simulated replicas share them by reference. */
export interface Message {
  readonly kind: MessageKind;
}

/**
 * Transferable proof about a D-instance's slot that accompanies an O-proposal, outside its digest
 * (dqbft.md 2).
 */
export interface Evidence {
  readonly instance: InstanceId;
  /** A header (a proposal without its value) or a commit certificate. */
  readonly message: Proposal | Certificate;
}

/** A proposal of a value for a slot. If `value` is null, the object is only the proposal's header. */
export class Proposal implements Message {
  readonly kind: MessageKind;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  /**
   * The last slot of the view's probation, in which slots are ordered only after they commit. The layer above
   * sets it for each view, and it is certified with the slot (`x` in linear-hybster.md 2).
   */
  readonly extension: number;
  /** The proposer's individual trusted certificate. Empty in a draft that is not certified yet. */
  readonly certificate: Uint8Array;
  /** The proposer's own commit share. Empty in a header. */
  readonly share: Uint8Array;
  readonly value: Value | null;
  readonly evidence: readonly Evidence[];
  /** Cache for the claim that the protocol signs for this proposal, shared by all holders of this object. */
  claim: object | null = null;
  /** Cache for the result of {@link header}. */
  #header: Proposal | null = null;

  constructor(fields: Omit<Proposal, "header" | "claim">) {
    this.kind = fields.kind;
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.extension = fields.extension;
    this.certificate = fields.certificate;
    this.share = fields.share;
    this.value = fields.value;
    this.evidence = fields.evidence;
  }

  /** The same proposal without share, value and evidence: transferable, and small. */
  header(): Proposal {
    const { kind, view, seq, digest, extension, certificate } = this;
    this.#header ??= new Proposal({
      kind,
      view,
      seq,
      digest,
      extension,
      certificate,
      share: NOTHING,
      value: null,
      evidence: NO_EVIDENCE,
    });
    return this.#header;
  }
}

/** One replica's vote for a digest, with the replica's share. */
export class Vote implements Message {
  readonly kind: MessageKind;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  readonly share: Uint8Array;

  constructor(fields: Vote) {
    this.kind = fields.kind;
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.share = fields.share;
  }
}

/** Proof that a quorum has voted for a digest. Any replica can verify it, so it can be forwarded. */
export class Certificate implements Message {
  readonly kind: MessageKind;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  readonly extension: number;
  readonly aggregate: Uint8Array;

  constructor(fields: Certificate) {
    this.kind = fields.kind;
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.extension = fields.extension;
    this.aggregate = fields.aggregate;
  }
}

/** Asks for the proposals, votes and certificates of a range of slots (linear-hybster.md 4, gap rule). */
export class Pull implements Message {
  readonly kind: MessageKind = MessageKind.Pull;
  readonly first: SequenceNumber;
  readonly last: SequenceNumber;
  /** Whether the answer must include the proposed values. If false, certificates suffice. */
  readonly values: boolean;

  constructor(first: SequenceNumber, last: SequenceNumber, values: boolean) {
    this.first = first;
    this.last = last;
    this.values = values;
  }
}

/**
 * A replica's signature share over the results of one ordered entry. It goes to the replica that combines the
 * shares into an {@link ExecProof} (linear-hybster.md 5).
 */
export class ExecSig implements Message {
  readonly kind: MessageKind = MessageKind.ExecSig;
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly root: Digest;
  readonly share: Uint8Array;

  constructor(fields: Omit<ExecSig, "kind">) {
    this.seq = fields.seq;
    this.entry = fields.entry;
    this.root = fields.root;
    this.share = fields.share;
  }
}

/** Proof that at least one correct replica executed an entry with these results. */
export class ExecProof implements Message {
  readonly kind: MessageKind = MessageKind.ExecProof;
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly root: Digest;
  readonly aggregate: Uint8Array;

  constructor(fields: Omit<ExecProof, "kind">) {
    this.seq = fields.seq;
    this.entry = fields.entry;
    this.root = fields.root;
    this.aggregate = fields.aggregate;
  }
}

/** A client's signed request for another coordinator, which is forwarded to the O-primary (DQBFT 3.2.6). */
export class AssignRequest implements Message, Authenticity {
  readonly kind: MessageKind = MessageKind.AssignRequest;
  readonly client: ClientId;
  readonly coordinator: ReplicaId;
  /** Increases with every reassignment request of this client, so that an old request cannot be replayed. */
  readonly nonce: number;
  readonly signature: Uint8Array;
  valid: boolean | null = null;

  constructor(fields: Omit<AssignRequest, "kind" | "valid">) {
    this.client = fields.client;
    this.coordinator = fields.coordinator;
    this.nonce = fields.nonce;
    this.signature = fields.signature;
  }
}

/** The empty bytes that stand for an absent certificate, share or signature. */
export const NOTHING: Uint8Array = new Uint8Array(0);
const NO_EVIDENCE: readonly Evidence[] = [];

/** The subject of a vote or a certificate: a view, a slot, and the digest proposed for that slot. */
export interface SlotDigest {
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
}

/** The subject of a proposal. `extension` is the last slot of the view's probation. */
export interface SlotContent extends SlotDigest {
  readonly extension: SequenceNumber;
}

/** One replica's signature among others in the same message. */
export interface Signed {
  readonly signer: ReplicaId;
  readonly signature: Uint8Array;
}
