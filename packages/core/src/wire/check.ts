import type { Digest, ReplicaId } from "../kernel/ids.ts";
import type { Claim } from "./claim.ts";
import type { SubsystemIdentity } from "./members/subsystem-identity.ts";

/**
 * A cryptographic check that a message needs in addition to the authentication of its connection. A protocol
 * lists the checks of a message, and the driver performs them before it delivers the message to the core.
 */
export type Check =
  IdentityCheck | CertificateCheck | ShareCheck | ClientCheck | ReadmissionCheck | LaterCheck;

/** Verifies a certificate that one replica's trusted subsystem has made alone for a claim. */
export interface IdentityCheck {
  readonly type: "identity";
  readonly signer: ReplicaId;
  readonly claim: Claim;
  readonly certificate: Uint8Array;
}

/** Verifies a certificate for a claim that was combined from the shares of several replicas. */
export interface CertificateCheck {
  readonly type: "certificate";
  readonly claim: Claim;
  readonly aggregate: Uint8Array;
}

/**
 * Verifies one replica's share for a claim, for a message that presents the share outside a combined
 * certificate.
 */
export interface ShareCheck {
  readonly type: "share";
  readonly signer: ReplicaId;
  readonly claim: Claim;
  readonly share: Uint8Array;
}

/**
 * A client's signature. A bad signature does not invalidate the enclosing message. `applyVerdicts` records
 * the verdict in `subject`, so that the request can be refused on arrival or skipped at execution (dqbft.md
 * H8, H32).
 */
export interface ClientCheck {
  readonly type: "client";
  readonly client: Digest;
  readonly statement: ClientStatement;
  readonly signature: Uint8Array;
  readonly subject: Readonly<Authenticity>;
}

/**
 * The attestation of a new trusted subsystem. As with a client's signature, the verdict is recorded in
 * `subject` (hybster.md 10.1).
 */
export interface ReadmissionCheck {
  readonly type: "admission";
  readonly replica: ReplicaId;
  readonly subsystem: SubsystemIdentity;
  readonly subject: Readonly<Authenticity>;
}

/** Marks a message of a configuration that is unknown here, which cannot be verified yet (dqbft.md H32). */
export interface LaterCheck {
  readonly type: "later";
}

/** The list of checks for a message of an unknown configuration. */
export const LATER: readonly Check[] = [{ type: "later" }];

/**
 * Whether the checks belong to a message of an unknown configuration. Such a message is dropped without
 * blaming its sender, and will be sent again.
 */
export function isLater(checks: readonly Check[]): boolean {
  return checks.some(({ type }) => type === "later");
}

/**
 * The content that a client or administrator has signed: the digest of a request, a request for another
 * coordinator, or the digest of an approved change or replacement of a signer.
 */
export type ClientStatement =
  | { readonly type: "approval"; readonly change: Digest }
  | { readonly type: "signerApproval"; readonly replacement: Digest }
  | { readonly type: "request"; readonly digest: Digest }
  | {
      readonly type: "assign";
      readonly coordinator: ReplicaId;
      readonly nonce: number;
      readonly session?: Uint8Array;
    };

/**
 * Holds the result of verifying a client's signature, or null before. `applyVerdicts` sets `valid` for all
 * that comes from outside. Other code may set it only for a request that its own process has made.
 */
export interface Authenticity {
  valid: boolean | null;
}
