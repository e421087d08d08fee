import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Preamble } from "@destiny/core/wire/statement";
import type { Binding } from "../counters/binding.ts";
import type { CertifyOutcome, CertifyRequest } from "../counters/request.ts";
import type { KeptRecord } from "../journal/kept-records.ts";

/**
 * Where a signer runs, by its own word. T0: embedded in the host's process. T1: in a child process of a host
 * before version 0.4.0. T2: external, under another user or on another machine. T3: external, in a
 * confidential virtual machine, with keys and counters in memory.
 */
export type TrustTier = "T0" | "T1" | "T2" | "T3";

/** What a signer says first on every connection. */
export interface Hello {
  readonly description: SubsystemDescription;
  /** Whether a host was connected before this connection. */
  readonly hasServed: boolean;
}

/** The identity and public keys that a trusted subsystem reports. */
export interface SubsystemDescription {
  readonly tier: TrustTier;
  readonly preamble: Preamble;
  readonly replica: ReplicaId;
  /** Drawn anew for every key: replica and boot epoch together are the identity (hybster.md 10.1). */
  readonly bootEpoch: number;
  /** It certifies for the instances 0 to `instances` − 1. */
  readonly instances: number;
  /** Ed25519 public key of the individual certificates, 32 bytes. */
  readonly identityKey: Uint8Array;
  /** Public key of the shares, in the encoding of the certificate scheme. */
  readonly shareKey: Uint8Array;
  /** Proof of possession of the share key for multi-signatures; empty for other schemes. */
  readonly shareProof: Uint8Array;
}

/** A signed description: it proves that whoever holds the identity key saw the nonce. */
export interface Attestation {
  readonly description: SubsystemDescription;
  /** Ed25519, over `attestationStatement`. */
  readonly signature: Uint8Array;
}

/** Longest nonce of an attestation, in bytes. */
export const NONCE_BYTES_MAX = 64;

/** The host's side of a trusted subsystem (ThreshSign, linear-hybster.md 1), whatever protects it. */
export interface TrustedSubsystem {
  readonly tier: TrustTier;
  /** Is replaced when {@link advance} resolves. */
  readonly description: SubsystemDescription;
  /**
   * Certifies the requests in order, and resolves once their counter entries are durable and all earlier
   * calls have resolved. Rejects with {@link SignerUnavailable} if the subsystem is unreachable. Any of the
   * requests may then have been carried out, so the host must repeat the identical requests after a restart.
   */
  certify(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]>;
  /**
   * Like {@link certify} for one request, without a promise: `answer` is called as soon as the counter's
   * entry is durable, possibly at once. Only a subsystem that signs on the caller's thread has this method.
   */
  readonly certifyThen?:
    | ((request: CertifyRequest, answer: (outcome: CertifyOutcome) => void) => void)
    | undefined;
  /**
   * Enters a later epoch with all counters at their start, and resolves once that is durable. A repetition of
   * the current binding changes nothing. Rejects with `ConfigurationError` for any other binding. Every later
   * request counts for the new epoch, so the host must first stop whatever asks for the old one.
   */
  advance(binding: Binding): Promise<void>;
  /** The subsystem's description, signed together with a nonce of at most {@link NONCE_BYTES_MAX} bytes. */
  attest(nonce: Uint8Array): Promise<Attestation>;
  close(): Promise<void>;
}

/** Remembers how far the host's log is durable, so that the host notices an old copy of its store. */
export interface MarkKeeper {
  /**
   * Resolves when the mark is durable. It becomes durable no later than the counter entry of any later
   * `certify` call, so the host need not wait between the two calls. Rejects with {@link SignerUnavailable}.
   */
  mark(run: number, position: number): Promise<void>;
  /**
   * Returns the newest marks as empty records, oldest first, or the records that a host before 0.4.0 has
   * left.
   */
  recall(): Promise<readonly KeptRecord[]>;
}

/**
 * The trusted subsystem is unreachable, has stopped, or violated the protocol. The host cannot vote until the
 * subsystem is back.
 */
export class SignerUnavailable extends Error {
  override readonly name = "SignerUnavailable";
}
