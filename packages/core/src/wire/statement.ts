import {
  DIGEST_BYTES,
  type Digest,
  type InstanceId,
  type ReplicaId,
  type SequenceNumber,
  type View,
} from "../kernel/ids.ts";
import { Writer } from "./writer.ts";

/** Version of everything that is signed and sent. */
export const PROTOCOL_VERSION = 1;

/**
 * The prefix of every signed statement. It makes a signature invalid in other clusters and epochs.
 */
export interface Preamble {
  /** SHA-256 of the genesis. */
  readonly cluster: Digest;
  /** Number of the epoch, 0 at genesis. */
  readonly configuration: number;
}

/**
 * The preamble with the epoch set to 0, for statements that stay valid across epochs. Clients' requests need
 * it, because a retry must survive a change of epoch. So do statements about slots that are counted from the
 * genesis.
 */
export function lastingOf(preamble: Preamble): Preamble {
  return preamble.configuration === 0 ? preamble : { cluster: preamble.cluster, configuration: 0 };
}

/**
 * The tag for domain separation in every signed statement: a signature for one purpose is invalid for
 * another.
 */
export const Purpose = {
  /** A trusted certificate or share that binds a message to a new counter value (linear-hybster.md 1). */
  Independent: 1,
  /** A trusted certificate that also reveals the counter's previous value. */
  Continuing: 2,
  /** A trusted subsystem's signature that uses no counter, which Hybster calls a trusted MAC. */
  TrustedMac: 3,
  /** A trusted certificate over several counters. */
  Multi: 4,
  /** Wraps one of the above with the identity of the trusted subsystem. */
  Identity: 5,
  /** A trusted subsystem's description of itself. */
  Attestation: 6,
  /** A share or proof of execution, scheme pi (linear-hybster.md 2). */
  Execution: 10,
  /** A share or proof of a checkpoint. */
  Checkpoint: 11,
  /** A share or certificate of a quorum, without a counter (`tau` of sbft.md 1). */
  Vote: 12,
  /** A share or certificate of all but c replicas (`sigma` of sbft.md 1). */
  Fast: 13,
  /** A share or certificate of the answer to a question, scheme pi. */
  Read: 14,
  /** A share or certificate of the end of an epoch, scheme pi. */
  Handover: 15,
  /** A host's signature over the results of a bundle of queries. */
  Vouch: 17,
  /** A key's signature over its wish to get or to put the bytes of one attachment. */
  Transfer: 19,
  /** A client's signature over its request. */
  Request: 20,
  /** A client's signature over its request for another coordinator. */
  Assign: 21,
  /** A client's signature over its request for a certified read. */
  ReadRequest: 22,
  /** An administrator's signature over a change. */
  Approval: 23,
  /** An administrator's request for an export, or a single replica's signature that vouches for an export. */
  Export: 24,
  /** A machine's signature over its own public keys and addresses. */
  MemberCard: 25,
  /** An administrator's signature over the replacement of a trusted subsystem. */
  SignerApproval: 26,
  /** An external signer's signatures over its own public keys and address. */
  SignerCard: 27,
  /** A client's signature over its hello on one connection. */
  Hello: 28,
  /** An issuer's signature over a user certificate, or the certified key's consent to it. */
  User: 29,
  /** The signature of an organisation without a replica over its name and public keys. */
  OrganisationCard: 30,
} as const;
export type Purpose = (typeof Purpose)[keyof typeof Purpose];

/**
 * The two trusted counters of each instance: one orders proposals and votes, and one allows one NewView per
 * view.
 */
export const Counter = { Order: 0, NewView: 1 } as const;
export type Counter = (typeof Counter)[keyof typeof Counter];

/** A value of a trusted counter, `[v|o]`: compared first by view, then by order number (pbft.md 0). */
export interface CounterValue {
  readonly view: View;
  readonly seq: SequenceNumber;
}

/** Below 0 if `a` comes before `b`, above 0 if after. */
export function compareCounterValues(a: CounterValue, b: CounterValue): number {
  return a.view - b.view || a.seq - b.seq;
}

/** For each purpose, the first bytes of the last statement. They change only with the epoch. */
const PREFIXES: (Preamble & { readonly bytes: Uint8Array })[] = [];

/** Begins a statement. `bodyBytes` is the size of the rest, which the frequent statements state exactly. */
function writePreamble(preamble: Preamble, purpose: Purpose, bodyBytes = 2 * DIGEST_BYTES): Writer {
  const { cluster, configuration } = preamble;
  let prefix = PREFIXES[purpose];
  if (prefix?.cluster !== cluster || prefix.configuration !== configuration) {
    const out = new Writer(64).u8(PROTOCOL_VERSION).u8(purpose).digest(cluster).u32(preamble.configuration);
    prefix = { cluster, configuration, bytes: out.finish() };
    PREFIXES[purpose] = prefix;
  }
  return Writer.pooled(prefix.bytes.length + bodyBytes).raw(prefix.bytes);
}

/**
 * `T` of linear-hybster.md 1: the bytes that every share for one slot signs, identical for all signers.
 * `message` is the SHA-256 that the trusted subsystem computed itself.
 */
export function independentStatement(
  preamble: Preamble,
  at: { readonly instance: InstanceId; readonly counter: Counter; readonly value: CounterValue },
  message: Digest,
): Uint8Array {
  return writePreamble(preamble, Purpose.Independent, 15 + DIGEST_BYTES)
    .u16(at.instance)
    .u8(at.counter)
    .u48(at.value.view)
    .u48(at.value.seq)
    .digest(message)
    .finish();
}

/** A continuing certificate's statement: it reveals the value that the counter had before. */
export function continuingStatement(
  preamble: Preamble,
  at: {
    readonly instance: InstanceId;
    readonly counter: Counter;
    readonly value: CounterValue;
    readonly old: CounterValue;
  },
  message: Digest,
): Uint8Array {
  return writePreamble(preamble, Purpose.Continuing)
    .u16(at.instance)
    .u8(at.counter)
    .u48(at.value.view)
    .u48(at.value.seq)
    .u48(at.old.view)
    .u48(at.old.seq)
    .digest(message)
    .finish();
}

/** The statement of a trusted MAC, which authenticates a message without using a counter. */
export function trustedMacStatement(preamble: Preamble, instance: InstanceId, message: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.TrustedMac, 2 + DIGEST_BYTES)
    .u16(instance)
    .digest(message)
    .finish();
}

/** The statement of a vote that is not bound to a counter. */
export function voteStatement(preamble: Preamble, instance: InstanceId, message: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Vote).u16(instance).digest(message).finish();
}

/** The statement that a share of SBFT's fast path signs. */
export function fastStatement(preamble: Preamble, instance: InstanceId, message: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Fast).u16(instance).digest(message).finish();
}

/**
 * The statement that an individual certificate signs: a trusted statement, wrapped with the subsystem's
 * identity.
 */
export function identityStatement(
  preamble: Preamble,
  signer: { readonly replica: ReplicaId; readonly bootEpoch: number },
  statement: Uint8Array,
): Uint8Array {
  return writePreamble(preamble, Purpose.Identity, 12 + statement.length)
    .u16(signer.replica)
    .u48(signer.bootEpoch)
    .bytes(statement)
    .finish();
}

/**
 * The statement of an execution share: the Merkle root of one ordered entry's results (linear-hybster.md 2).
 */
export function executionStatement(
  preamble: Preamble,
  at: { readonly seq: SequenceNumber; readonly entry: number },
  resultRoot: Digest,
): Uint8Array {
  return writePreamble(preamble, Purpose.Execution, 8 + DIGEST_BYTES)
    .u48(at.seq)
    .u16(at.entry)
    .digest(resultRoot)
    .finish();
}

/** The statement of a checkpoint share: the digest of the replicated state after slot `seq`. */
export function checkpointStatement(preamble: Preamble, seq: SequenceNumber, root: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Checkpoint).u48(seq).digest(root).finish();
}

/** The statement that a client signs: its request's digest, which covers client, timestamp and operations. */
export function requestStatement(preamble: Preamble, request: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Request, DIGEST_BYTES).digest(request).finish();
}

/** The statement that a client signs to ask for another coordinator (DQBFT 3.2.6). */
export function assignStatement(
  preamble: Preamble,
  coordinator: ReplicaId,
  nonce: number,
  session: Uint8Array = new Uint8Array(0),
): Uint8Array {
  return writePreamble(preamble, Purpose.Assign).u16(coordinator).u48(nonce).raw(session).finish();
}

/**
 * The statement of a share of a certified read: the digest of topic and question (`subjectOf`), and of the
 * answer.
 */
export function readStatement(preamble: Preamble, subject: Digest, answer: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Read).digest(subject).digest(answer).finish();
}

/**
 * The statement that a client signs for a read. It names the replica, which therefore cannot replay it to
 * another.
 */
export function readRequestStatement(preamble: Preamble, replica: ReplicaId, request: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.ReadRequest).u16(replica).digest(request).finish();
}

/** The statement of a vouch, whose digest `vouchDigest` computes. */
export function vouchStatement(preamble: Preamble, vouch: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Vouch, DIGEST_BYTES).digest(vouch).finish();
}

/** The statement that a client signs to prove its key on one connection (`signed-hello.ts`). */
export function helloStatement(cluster: Digest, subject: Uint8Array): Uint8Array {
  return writePreamble({ cluster, configuration: 0 }, Purpose.Hello, subject.length).raw(subject).finish();
}

/** The statement of a ticket for the transfer of an attachment in one direction. */
export function transferStatement(cluster: Digest, direction: number, id: Digest): Uint8Array {
  return writePreamble({ cluster, configuration: 0 }, Purpose.Transfer).u8(direction).digest(id).finish();
}

/** The statement of a share of a handover. `subject` is the digest that `handoverClaim` computes. */
export function handoverStatement(preamble: Preamble, subject: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Handover).digest(subject).finish();
}

/** The statement that an administrator signs to approve the change with this digest. */
export function approvalStatement(preamble: Preamble, change: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Approval).digest(change).finish();
}

/** The statement that an administrator signs to approve the replacement of a trusted subsystem. */
export function signerApprovalStatement(preamble: Preamble, replacement: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.SignerApproval).digest(replacement).finish();
}

/**
 * The statement that an administrator signs to get an export over one connection ("request"), or that a
 * single replica signs to vouch for an export ("word").
 */
export function exportStatement(preamble: Preamble, kind: "request" | "word", subject: Digest): Uint8Array {
  return writePreamble(preamble, Purpose.Export)
    .u8(Number(kind === "word"))
    .digest(subject)
    .finish();
}

/** The statement of a user certificate, or of the certified key's consent (`user-certificate.ts`). */
export function userStatement(
  cluster: Digest,
  kind: "certificate" | "consent",
  content: Uint8Array,
): Uint8Array {
  return writePreamble({ cluster, configuration: 0 }, Purpose.User, 1 + content.length)
    .u8(Number(kind === "consent"))
    .raw(content)
    .finish();
}
