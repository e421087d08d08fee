import type { Digest, InstanceId, SequenceNumber, View } from "../kernel/ids.ts";
import { present } from "../kernel/invariant.ts";
import {
  Counter,
  type CounterValue,
  checkpointStatement,
  continuingStatement,
  executionStatement,
  fastStatement,
  handoverStatement,
  independentStatement,
  lastingOf,
  type Preamble,
  readStatement,
  requestStatement,
  trustedMacStatement,
  voteStatement,
  vouchStatement,
} from "./statement.ts";
import type { Hash } from "./value.ts";

/**
 * A statement that a share or a certificate signs. The driver turns a claim into the signed bytes with {@link
 * statementOf}, which prepends the cluster's preamble.
 */
export type Claim = TrustedClaim | HostClaim;

/** The claims that a replica's trusted subsystem signs. */
export type TrustedClaim =
  SlotClaim | UniqueClaim | SuccessionClaim | OpeningClaim | StatementClaim | VoteClaim;

/** The claims that a replica signs with its own keys, outside the trusted subsystem. */
export type HostClaim =
  FastClaim | ExecutionClaim | CheckpointClaim | ReadClaim | RequestClaim | VouchClaim | HandoverClaim;

/** A message bound to one value of the instance's ordering counter: `T` of linear-hybster.md 1. */
export interface SlotClaim {
  readonly type: "slot";
  readonly instance: InstanceId;
  readonly value: CounterValue;
  /** The message to certify. The trusted subsystem computes its digest itself. */
  readonly message: Uint8Array;
  /**
   * In a request to certify: only the share is needed, so the individual certificate of the result may be
   * empty.
   */
  readonly shareOnly?: boolean;
}

/**
 * Like {@link SlotClaim}, but yields only the individual certificate, as Hybster's trusted subsystem TrInX
 * does (hybster.md 1). This saves the cost of a share.
 */
export interface UniqueClaim {
  readonly type: "unique";
  readonly instance: InstanceId;
  readonly value: CounterValue;
  /** The message to certify. The trusted subsystem computes its digest itself. */
  readonly message: Uint8Array;
}

/**
 * A continuing certificate on the ordering counter: it reveals the value that the counter had before
 * (hybster.md 1).
 */
export interface SuccessionClaim {
  readonly type: "succession";
  readonly instance: InstanceId;
  readonly value: CounterValue;
  /** The counter's previous value. Null in a request to certify, because the subsystem supplies the value. */
  readonly old: CounterValue | null;
  readonly message: Uint8Array;
}

/**
 * A NewView message, certified on a separate counter, so that a primary can certify only one per view
 * (hybster.md 6.4).
 */
export interface OpeningClaim {
  readonly type: "opening";
  readonly instance: InstanceId;
  readonly view: View;
  readonly message: Uint8Array;
}

/**
 * A message that the trusted subsystem signs without a counter. Any replica can verify the signature, even if
 * relayed.
 */
export interface StatementClaim {
  readonly type: "statement";
  readonly instance: InstanceId;
  readonly message: Uint8Array;
}

/**
 * A vote that is signed without a counter, as a share of a quorum's certificate (the scheme `tau` of sbft.md
 * 1).
 */
export interface VoteClaim {
  readonly type: "vote";
  readonly instance: InstanceId;
  readonly message: Uint8Array;
}

/**
 * A vote on SBFT's fast path. Its certificate needs the shares of all but c replicas (the scheme `sigma` of
 * sbft.md 1).
 */
export interface FastClaim {
  readonly type: "fast";
  readonly instance: InstanceId;
  readonly message: Uint8Array;
}

/** States that the results of one ordered entry have the Merkle root `root`. */
export interface ExecutionClaim {
  readonly type: "execution";
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly root: Digest;
}

/** States that the replicated state after slot `seq` of the global order has the digest `root`. */
export interface CheckpointClaim {
  readonly type: "checkpoint";
  readonly seq: SequenceNumber;
  readonly root: Digest;
}

/** States that the question of a certified read has the answer whose digest is `answer`. */
export interface ReadClaim {
  readonly type: "read";
  /** The digest of the topic and the question. */
  readonly subject: Digest;
  readonly answer: Digest;
}

/** A request that the replica itself submits as a client of its cluster, signed with its host key. */
export interface RequestClaim {
  readonly type: "request";
  readonly digest: Digest;
}

/** A member's statement about the results of queries, signed with its host key. */
export interface VouchClaim {
  readonly type: "vouch";
  readonly digest: Digest;
}

/** States that an epoch has ended. */
export interface HandoverClaim {
  readonly type: "handover";
  /** The digest of the final slot, the final state and the change. */
  readonly subject: Digest;
}

/**
 * The set of keys that makes and verifies a claim's shares. The trusted subsystem holds the key of `tau`, and
 * the host holds the keys of `pi` and `sigma`.
 */
export type Scheme = "tau" | "pi" | "sigma";

/** The claims that consume a value of one of an instance's trusted counters. */
export type CountedClaim = SlotClaim | UniqueClaim | SuccessionClaim | OpeningClaim;

/** Whether signing the claim advances a counter. Such claims are signed strictly in order. */
export function isCounted(claim: Claim): claim is CountedClaim {
  const { type } = claim;
  return type === "slot" || type === "unique" || type === "succession" || type === "opening";
}

/**
 * The view that a claim names, or null. That view's configuration determines the keys that certify the claim
 * (hybster.md 10.1).
 */
export function viewNamedBy(claim: Claim): View | null {
  if (!isCounted(claim)) return null;
  return claim.type === "opening" ? claim.view : claim.value.view;
}

/** Whether the trusted subsystem signs the claim, rather than the host. */
export function isTrusted(claim: Claim): claim is TrustedClaim {
  return isCounted(claim) || claim.type === "statement" || claim.type === "vote";
}

export function schemeOf(claim: Claim): Scheme {
  if (isTrusted(claim)) return "tau";
  return claim.type === "fast" ? "sigma" : "pi";
}

/** The bytes that shares and certificates for the claim sign. */
export function statementOf(claim: Claim, preamble: Preamble, hash: Hash): Uint8Array {
  switch (claim.type) {
    case "slot":
    case "unique": {
      const at = { instance: claim.instance, counter: Counter.Order, value: claim.value };
      return independentStatement(preamble, at, hash(claim.message));
    }
    case "succession": {
      const old = present(claim.old, "a certificate to be checked names the old value");
      const at = { instance: claim.instance, counter: Counter.Order, value: claim.value, old };
      return continuingStatement(preamble, at, hash(claim.message));
    }
    case "opening": {
      const value = { view: claim.view, seq: 0 };
      const at = { instance: claim.instance, counter: Counter.NewView, value };
      return independentStatement(preamble, at, hash(claim.message));
    }
    case "statement":
      return trustedMacStatement(preamble, claim.instance, hash(claim.message));
    case "vote":
      return voteStatement(preamble, claim.instance, hash(claim.message));
    case "fast":
      return fastStatement(preamble, claim.instance, hash(claim.message));
    case "execution":
      return executionStatement(lastingOf(preamble), claim, claim.root);
    case "checkpoint":
      return checkpointStatement(preamble, claim.seq, claim.root);
    case "read":
      return readStatement(lastingOf(preamble), claim.subject, claim.answer);
    case "request":
      return requestStatement(lastingOf(preamble), claim.digest);
    case "vouch":
      return vouchStatement(lastingOf(preamble), claim.digest);
    case "handover":
      return handoverStatement(lastingOf(preamble), claim.subject);
  }
}
