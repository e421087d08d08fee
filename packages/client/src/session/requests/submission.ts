import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { hasSession } from "@destiny/core/wire/clients/client-id";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import {
  type PlainReply,
  type ProvenReply,
  type RefusalCode,
  sameBytes,
} from "@destiny/core/wire/clients/reply";
import type { ReplyTimes } from "@destiny/core/wire/clients/reply-times";
import type { Request } from "@destiny/core/wire/clients/request";
import type { ResultBudget } from "@destiny/core/wire/clients/result-budget";
import type { ReceiptOption } from "./receipt-option.ts";

/**
 * A request up to this size fits in one packet. Sending it costs no more than asking about it, and it needs
 * no room in the window.
 */
export const SHORT_BYTES_MAX = 1_024;

interface BundledCall {
  readonly deadline: Micros;
  readonly isSettled: boolean;
  readonly receipt: ReceiptOption | undefined;
}

/**
 * The state of one pending submission: its operations, the signed request that currently carries them, and
 * the replicas' responses to that request.
 */
export class Submission {
  readonly operations: readonly Uint8Array[];
  readonly deadline: Micros;
  /** The calls whose operations share this request. */
  calls: readonly BundledCall[] = [];
  budget: ResultBudget | undefined;
  /** The total size of the operations. */
  readonly bytes: number = 0;
  /** The window's `servedBytes` when the request was signed. */
  servedBefore = 0;
  /** The connections that have carried the whole request. */
  sentOn: object[] = [];
  /** The replicas that were asked about the request, and may ask for it in return. */
  inquiredAt: Set<ReplicaId> | null = null;
  /** Whether a replica has sent a reply, accepted or not. */
  hasReply = false;
  /** What the coordinator has measured, or else the first replica that has told its times. */
  times: ReplyTimes | undefined = undefined;
  /** Whether a replica has sent a refusal that others must confirm. */
  isDisputed = false;
  /** Index of the request among all requests that this client has signed. Not valid before signing. */
  place = 0;
  /** The signed request, encoded as a message; null until the submission is signed. */
  message: Uint8Array | null = null;
  timestamp = 0;
  /** The digest of the signed request. */
  digest: Digest = "";
  /** The timestamp of the request that the signed request names as its predecessor, or 0. */
  predecessor = 0;
  /**
   * Whether the caller has got an error already, and the request stays in flight only because a later one
   * names it.
   */
  isAbandoned = false;
  /**
   * The newest epoch that the client knew when the request was signed. A proof under the keys of an earlier
   * epoch is not accepted, because that epoch cannot have executed the request.
   */
  since = 0;
  /** Time at which the submission was first sent. */
  sentAt: Micros = 0;
  /** How long the client had then waited for a credit. */
  heldMicros: Micros = 0;
  /** Number of reply proofs that are being verified. */
  proofsUnderWay = 0;
  /** Whether refusals prove that the signed request never executes. */
  isSkipped = false;
  /** The two maps are null while they are empty, as they stay for most submissions. */
  #refusals: Map<ReplicaId, RefusalCode> | null = null;
  #plainReplyDigests: Map<ReplicaId, Digest> | null = null;
  #admittedProofs: { readonly from: ReplicaId; readonly aggregate: Uint8Array }[] = [];

  constructor(operations: readonly Uint8Array[], deadline: Micros) {
    this.operations = operations;
    this.deadline = deadline;
    for (const operation of operations) this.bytes += operation.length;
  }

  /** Whether a caller waits for the reply's proof. */
  get needsProof(): boolean {
    return this.calls.some(({ receipt, isSettled }) => receipt?.needsProof === true && !isSettled);
  }

  /** Sets the signed request that carries this submission, and discards responses to any earlier request. */
  sign(request: Request, place: number): void {
    this.message = encodeClientMessage({ type: "submit", request });
    this.timestamp = request.timestamp;
    this.digest = request.digest;
    this.predecessor = request.predecessor;
    this.place = place;
    this.forgetResponses();
  }

  /**
   * Whether a reply with this request's timestamp is about this request, and not about another one with that
   * timestamp.
   */
  matches({ client, digest, results }: PlainReply | ProvenReply): boolean {
    return results.length === this.operations.length && (digest === this.digest || !hasSession(client));
  }

  /** Notes a reply that {@link matches}, whether it will be accepted or not. */
  onReply({ times }: PlainReply | ProvenReply, isFromCoordinator: boolean): void {
    this.hasReply = true;
    this.times = isFromCoordinator ? (times ?? this.times) : (this.times ?? times);
  }

  /** Discards a skipped request, so that the submission counts as not sent. */
  unsign(): void {
    this.message = null;
    this.isSkipped = false;
    this.forgetResponses();
  }

  /** Discards the replicas' responses, which count only for one request and in one epoch. */
  forgetResponses(): void {
    this.#refusals = null;
    this.#plainReplyDigests = null;
    this.#admittedProofs = [];
    this.sentOn = [];
    this.inquiredAt = null;
    this.hasReply = false;
    this.times = undefined;
    this.isDisputed = false;
  }

  /** Records a replica's latest refusal. Returns all replicas whose latest refusal has the same code. */
  refuse(from: ReplicaId, code: RefusalCode): ReplicaId[] {
    this.#refusals ??= new Map();
    this.#refusals.set(from, code);
    return [...this.#refusals].filter(([, other]) => other === code).map(([replica]) => replica);
  }

  /** Each replica's latest refusal. */
  get refusals(): ReadonlyMap<ReplicaId, RefusalCode> {
    return this.#refusals ?? new Map();
  }

  /**
   * Records the digest of a replica's first plain reply. Returns how many replicas sent that digest, or 0 if
   * this replica sent a different reply before.
   */
  reply(from: ReplicaId, digest: Digest): number {
    this.#plainReplyDigests ??= new Map();
    if (!this.#plainReplyDigests.has(from)) this.#plainReplyDigests.set(from, digest);
    let count = 0;
    for (const other of this.#plainReplyDigests.values()) if (other === digest) count += 1;
    return this.#plainReplyDigests.get(from) === digest ? count : 0;
  }

  /**
   * Returns whether to verify a proof from this replica. Only two different proofs from each replica are verified,
   * which bounds the work that forged proofs cause. A correct replica may first forward a faulty collector's forgery.
   */
  admitProof(from: ReplicaId, aggregate: Uint8Array): boolean {
    const [first, second] = this.#admittedProofs.filter((proof) => proof.from === from);
    if (second !== undefined || (first !== undefined && sameBytes(first.aggregate, aggregate))) return false;
    this.#admittedProofs.push({ from, aggregate });
    return true;
  }

  /** Forgets a proof that could not be verified, so that the replica's next proof is admitted. */
  forgetProof(from: ReplicaId): void {
    this.proofsUnderWay -= 1;
    this.#admittedProofs = this.#admittedProofs.filter((proof) => proof.from !== from);
  }
}
