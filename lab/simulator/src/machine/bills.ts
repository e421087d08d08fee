import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { DIGEST_BYTES, type InstanceId, type ReplicaId } from "@destiny/core/kernel/ids";
import { ReplicaSet } from "@destiny/core/kernel/replica-set";
import type { CertificateCheck, Check, IdentityCheck } from "@destiny/core/wire/check";
import { schemeOf, statementOf } from "@destiny/core/wire/claim";
import { type Message, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import type { Preamble } from "@destiny/core/wire/statement";
import { MESSAGES } from "@destiny/protocols/frames";
import { fastDigest } from "../trust/fast-digest.ts";
import type { ModelledSizes } from "./modelled-sizes.ts";
import type { PriceList, Quantity, Tariff } from "./tariff.ts";

/**
 * Microseconds of the event loop (`loop`), of a worker that the loop waits for (`before`), and of a worker
 * that nothing waits for (`beside`).
 */
interface Amounts {
  loop: number;
  before: number;
  beside: number;
}

/**
 * What one message costs each receiver (`receive`), and its sender once (`prepare`) and for each receiver
 * (`send`).
 */
export interface Bill {
  readonly receive: Amounts;
  readonly prepare: Amounts;
  readonly send: Amounts;
  /** Whether the message has a signature or certificate that a receiver may have verified before. */
  readonly isCacheable: boolean;
}

/**
 * A signature or certificate in a message: the microseconds to verify it, and the replicas that have verified
 * it.
 */
interface Verification {
  readonly micros: number;
  readonly verifiers: ReplicaSet;
}

/** The checks that a receiver lists for a message. */
export type ChecksOf = (instance: InstanceId, message: Message) => readonly Check[] | null;

export interface BillsOptions {
  readonly prices: PriceList;
  readonly sizes: Pick<ModelledSizes, "message" | "carried" | "messagesIn" | "smallest">;
  /** The number of commands in one request. */
  readonly bundle: number;
  /** Whether every message of the protocol has a MAC, also a signed one. */
  readonly macs: boolean;
  /** Whether a trusted subsystem's MAC covers the value of a proposal, and not only its digest. */
  readonly payloadInside: boolean;
  /**
   * The number of signers of each kind of certificate, for profiles that price a certificate by its shares.
   */
  readonly faults?: Pick<FaultModel, "quorum" | "fastQuorum" | "oneCorrect">;
}

const NOTHING: Quantity = { bytes: 0, requests: 0, commands: 0, shares: 0, receivers: 0 };

/** The capacity of a real replica's cache (`verifier.ts` of the node). */
const CLAIMS_MAX = 4_096;
const PREAMBLE: Preamble = { cluster: "\0".repeat(DIGEST_BYTES), configuration: 0 };

/**
 * Prices messages by their contents and by the checks that their protocol lists, so that the same prices
 * apply to all protocols, including a user's. All machines of a cluster share one object, so a message is
 * priced once.
 */
export class Bills {
  readonly #options: BillsOptions;
  /** The bills of the kinds whose messages have a fixed size. */
  readonly #fixed: (Bill | undefined)[] = MESSAGES.map(() => undefined);
  readonly #others = new WeakMap<Message, Bill>();
  readonly #verified = new VerifiedClaims();
  readonly #verifications = new WeakMap<Message, readonly Verification[]>();

  constructor(options: BillsOptions) {
    this.#options = options;
  }

  /**
   * The bill of a kind whose messages all cost the same, once one has been priced. Reading a message's own
   * kind is slower.
   */
  ofKind(kind: number): Bill | undefined {
    return this.#fixed[kind];
  }

  of(instance: InstanceId, message: Message, checksOf: ChecksOf): Bill {
    const known = this.#fixed[message.kind] ?? this.#others.get(message);
    if (known !== undefined) return known;
    const bill = this.#price(instance, message, checksOf);
    if (MESSAGES[message.kind]?.fixedSize === true) this.#fixed[message.kind] = bill;
    else this.#others.set(message, bill);
    return bill;
  }

  /**
   * Lists what the receivers of a message will verify. Called when a message whose bill
   * {@link Bill.isCacheable} is sent.
   */
  listVerifications(instance: InstanceId, message: Message, checksOf: ChecksOf): void {
    const { prices, faults } = this.#options;
    const { contents } = prices;
    if (contents === null || this.#verifications.has(message)) return;
    const factor = prices.factor("receive", message.kind, "before");
    const checks = ownChecks(instance, message, checksOf).filter(isCached);
    const verifications = checks.map((check) => {
      const { before } = contents(check.type === "identity" ? "signature" : "certificate");
      const micros = factor * before.of({ ...NOTHING, shares: sharesIn(check, faults) });
      return { micros, verifiers: this.#verified.verifiersOf(check) };
    });
    this.#verifications.set(message, verifications);
  }

  /**
   * Records that a replica verifies a message. Returns the microseconds saved on parts that the replica has
   * verified before.
   */
  verify(message: Message, receiver: ReplicaId): number {
    let saved = 0;
    for (const { micros, verifiers } of this.#verifications.get(message) ?? []) {
      if (!verifiers.add(receiver)) saved += micros;
    }
    return saved;
  }

  #price(instance: InstanceId, message: Message, checksOf: ChecksOf): Bill {
    const { prices, sizes, bundle } = this.#options;
    const count = sizes.messagesIn(message);
    const { requests } = sizes.carried(message);
    const each = { ...NOTHING, bytes: sizes.message(message) / count, requests, commands: requests * bundle };
    const checks = prices.contents === null ? [] : ownChecks(instance, message, checksOf);
    // Counted votes of different senders arrive as one object, which must not count as already verified.
    const isCacheable = !(message instanceof Vote) && checks.some(isCached);
    const bill = { receive: amounts(), prepare: amounts(), send: amounts(), isCacheable };
    for (const group of GROUPS) add(bill[group], prices[group][message.kind] as Tariff, each, count);
    if (prices.contents !== null) this.#addContents(bill, message, checks, prices.contents);
    for (const group of GROUPS) {
      for (const who of PAYERS) bill[group][who] *= prices.factor(group, message.kind, who);
    }
    return bill;
  }

  #addContents(
    bill: Bill,
    message: Message,
    checks: readonly Check[],
    price: (name: string) => Tariff,
  ): void {
    const { sizes, macs, payloadInside, faults } = this.#options;
    const count = sizes.messagesIn(message);
    const { bytes, requests } = sizes.carried(message);
    const value = { ...NOTHING, bytes };
    const beyondSmall = { ...NOTHING, bytes: sizes.message(message) - count * sizes.smallest };
    add(bill.receive, price(bytes > 0 ? "valueBytes" : "otherBytes"), beyondSmall, 1);
    add(bill.receive, price("digest"), value, 1);
    add(bill.prepare, price("digest"), value, 1);
    add(bill.receive, price("signature"), NOTHING, requests);
    for (const check of checks) {
      const name = priceNameOf(check);
      const checked = { ...(payloadInside ? value : NOTHING), shares: sharesIn(check, faults) };
      if (name !== null) add(bill.receive, price(name), checked, 1);
    }
    // A quorum's certificate authenticates a message without a value. It does not prove who sent a value.
    const isProven = checks.some(
      ({ type }) => type === "identity" || (type === "certificate" && bytes === 0),
    );
    if (isProven && !macs) return;
    add(bill.receive, price("macChecked"), value, count);
    add(bill.send, price("macMade"), value, count);
  }
}

const GROUPS = ["receive", "prepare", "send"] as const;
const PAYERS = ["loop", "before", "beside"] as const;

/**
 * The checks of a message, without those of the messages that a proposal quotes. A receiver verified the
 * quoted messages when they arrived separately, and remembers the result.
 */
function ownChecks(instance: InstanceId, message: Message, checksOf: ChecksOf): readonly Check[] {
  return checksOf(instance, message instanceof Proposal ? message.header() : message) ?? [];
}

/** Replicas cache signatures and certificates, but neither shares nor MACs. */
function isCached(check: Check): check is IdentityCheck | CertificateCheck {
  return check.type === "certificate" || (check.type === "identity" && check.claim.type !== "unique");
}

/**
 * The name of a check's price. Null for a client's signature, which is charged for each request instead,
 * because simulated clients mark their signatures as verified.
 */
function priceNameOf(check: Check): string | null {
  if (check.type === "certificate" || check.type === "share") return "certificate";
  if (check.type !== "identity") return null;
  return check.claim.type === "unique" ? "trustedMac" : "signature";
}

function sharesIn(check: Check, faults: BillsOptions["faults"]): number {
  if (check.type !== "certificate" || faults === undefined) return 1;
  return { tau: faults.quorum, sigma: faults.fastQuorum, pi: faults.oneCorrect }[schemeOf(check.claim)];
}

function amounts(): Amounts {
  return { loop: 0, before: 0, beside: 0 };
}

function add(sum: Amounts, tariff: Tariff, quantity: Quantity, times: number): void {
  sum.loop += times * tariff.loop.of(quantity);
  sum.before += times * tariff.before.of(quantity);
  sum.beside += times * tariff.beside.of(quantity);
}

/**
 * Models the caches of verified signatures and certificates of all replicas of a cluster. Without these
 * caches, every retransmission would cost a verification, and a busy cluster could collapse under its own
 * repairs.
 */
class VerifiedClaims {
  readonly #verifiers = new BoundedMap<string, ReplicaSet>(CLAIMS_MAX);

  /**
   * The replicas that have already passed this check. All certificates of one claim count as equal, like
   * threshold signatures.
   */
  verifiersOf(check: IdentityCheck | CertificateCheck): ReplicaSet {
    const signer = check.type === "identity" ? check.signer : "";
    const key = `${fastDigest(statementOf(check.claim, PREAMBLE, fastDigest))}${signer}`;
    let verifiers = this.#verifiers.get(key);
    if (verifiers === undefined) {
      verifiers = new ReplicaSet();
      this.#verifiers.set(key, verifiers);
    }
    return verifiers;
  }
}
