import { COUNTER_MAX, type Digest, type InstanceId, ROOT } from "@destiny/core/kernel/ids";
import type { TrustedClaim } from "@destiny/core/wire/claim";
import { Counter, type CounterValue } from "@destiny/core/wire/statement";

/** Longest message that a trusted subsystem hashes in one request, in bytes. */
export const MESSAGE_BYTES_MAX = 65_536;
/** Longest share or certificate of any scheme, the model schemes of tests included, in bytes. */
export const SIGNATURE_BYTES_MAX = 512;

/**
 * The kinds of certificate (hybster.md 1). `independent` proves that no other message has this counter value,
 * and includes a share. `unique` is the same without a share. `continuing` proves the counter's previous
 * value. `trustedMac` involves no counter. `vote` is a trusted MAC with a share, for protocols that rely on
 * no counter.
 */
export type CertifyKind = "independent" | "unique" | "continuing" | "trustedMac" | "vote";

/** Whether a certificate of this kind has a counter. */
export function isCounted(kind: CertifyKind): kind is "independent" | "unique" | "continuing" {
  return kind === "independent" || kind === "unique" || kind === "continuing";
}

/** One request to the trusted subsystem. Kinds without a counter ignore `counter` and `value`. */
export interface CertifyRequest {
  readonly kind: CertifyKind;
  readonly instance: InstanceId;
  readonly counter: Counter;
  readonly value: CounterValue;
  /** The full message, at most {@link MESSAGE_BYTES_MAX} bytes. The trusted subsystem computes the hash. */
  readonly message: Uint8Array;
  /**
   * Saves the signature of the individual certificate. A signer in another process is not told, and makes
   * both.
   */
  readonly shareOnly?: boolean;
}

/** Why a trusted subsystem did not sign. Every refusal is caused by the host, and a retry cannot succeed. */
export type Refusal =
  /** The instance is none of those that the signer has in its epoch. */
  | "unknownInstance"
  /** No such counter. */
  | "unknownCounter"
  /** A view or sequence number that is not an integer of 48 bits: counters never wrap. */
  | "valueOutOfRange"
  /** More than {@link MESSAGE_BYTES_MAX}. */
  | "messageTooLong"
  /** The value was spent on another message, or on this one in another kind of certificate. */
  | "valueUsed"
  /** The counter is past this value, and the history has nothing there: never certified, or forgotten. */
  | "valueBehind";

/** The trusted subsystem's answer to one request. An invalid request gives a refusal, not an exception. */
export type CertifyOutcome =
  | {
      readonly ok: true;
      /** Independent certificates and votes only: the share that combines with those of other replicas. */
      readonly share?: Uint8Array;
      /** Ed25519, over `identityStatement`. May be empty if only the share was asked for. */
      readonly certificate: Uint8Array;
      /** Continuing certificates only: the value before. */
      readonly old?: CounterValue;
    }
  | { readonly ok: false; readonly refusal: Refusal };

/** The durable record of one certified counter value, sufficient to sign the same statement again. */
export interface CounterEntry {
  readonly kind: "independent" | "continuing";
  readonly instance: InstanceId;
  readonly counter: Counter;
  readonly value: CounterValue;
  /** The counter's value before this entry. */
  readonly old: CounterValue;
  /** SHA-256 of the message, computed by the trusted subsystem. */
  readonly message: Digest;
}

/**
 * Validates a request without looking at counter state; returns the refusal, or undefined if the request is
 * valid. Both the host and the signer run this check.
 */
export function objection(request: CertifyRequest, instances: number): Refusal | undefined {
  if (request.message.length > MESSAGE_BYTES_MAX) return "messageTooLong";
  const known = Number.isInteger(request.instance) && request.instance >= 0 && request.instance < instances;
  if (request.kind === "trustedMac")
    return known || request.instance === ROOT ? undefined : "unknownInstance";
  if (!known) return "unknownInstance";
  if (request.kind === "vote") return undefined;
  if (request.counter !== Counter.Order && request.counter !== Counter.NewView) return "unknownCounter";
  return inRange(request.value.view) && inRange(request.value.seq) ? undefined : "valueOutOfRange";
}

function inRange(part: number): boolean {
  return Number.isInteger(part) && part >= 0 && part <= COUNTER_MAX;
}

/** Translates a protocol's claim into a request to the trusted subsystem. */
export function requestOfClaim(claim: TrustedClaim): CertifyRequest {
  const { instance, message } = claim;
  const none = { view: 0, seq: 0 };
  switch (claim.type) {
    case "slot": {
      const { value, shareOnly = false } = claim;
      return { kind: "independent", instance, counter: Counter.Order, value, message, shareOnly };
    }
    case "unique":
      return { kind: "unique", instance, counter: Counter.Order, value: claim.value, message };
    case "succession":
      return { kind: "continuing", instance, counter: Counter.Order, value: claim.value, message };
    case "opening": {
      const value = { view: claim.view, seq: 0 };
      return { kind: "independent", instance, counter: Counter.NewView, value, message };
    }
    case "statement":
      return { kind: "trustedMac", instance, counter: Counter.Order, value: none, message };
    case "vote":
      return { kind: "vote", instance, counter: Counter.Order, value: none, message };
  }
}
