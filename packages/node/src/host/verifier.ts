import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type {
  AdmissionCheck,
  CertificateCheck,
  Check,
  ClientCheck,
  IdentityCheck,
  ShareCheck,
} from "@destiny/core/wire/check";
import { type Claim, schemeOf, statementOf } from "@destiny/core/wire/claim";
import { clientStatementOf } from "@destiny/core/wire/client-checks";
import type { ReadRequest } from "@destiny/core/wire/client-reads";
import { subjectOf } from "@destiny/core/wire/read-messages";
import { fromDigest } from "@destiny/core/wire/reader";
import {
  identityStatement,
  lastingOf,
  type Preamble,
  readRequestStatement,
} from "@destiny/core/wire/statement";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Signed } from "@destiny/crypto/signatures/ed25519";
import type { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import type { KeyTables, TrustedIdentity } from "./key-tables.ts";
import { RequestVerdicts } from "./request-verdicts.ts";
import { VerifiedCache } from "./verified-cache.ts";

/**
 * Number of cached verdicts on replicas' signatures and reassignment requests: enough for several windows.
 */
const CACHE_MAX = 4_096;

/**
 * Client signatures of one message that are verified at a time (10 ms of work), so that other checks can
 * interleave.
 */
const CLIENTS_MAX = 256;

export interface VerifierOptions {
  readonly preamble: Preamble;
  /** The trusted subsystems' keys, for commit certificates and individual certificates. */
  readonly keys: KeyTables;
  /** Proofs of execution and of checkpoints. */
  readonly pi: CertificateScheme;
  /** Certificates of the fast path; absent if the protocol has none. */
  readonly sigma?: CertificateScheme | undefined;
  readonly signatures: SignatureVerifier;
  /** Verifies a new trusted subsystem's attestation and keys; absent if the cluster has no readmission. */
  readonly admission?: ((check: AdmissionCheck) => Promise<boolean>) | undefined;
}

/** Carries out the checks that the core names, off the event loop and in batches (architecture: ingress). */
export class Verifier {
  readonly #options: VerifierOptions;
  readonly #cache: VerifiedCache = new VerifiedCache(CACHE_MAX);
  readonly #requests: RequestVerdicts = new RequestVerdicts();

  constructor(options: VerifierOptions) {
    this.#options = options;
  }

  /**
   * Whether the message is authentic. Client signatures do not affect the answer: each verdict is stored in
   * the check's `subject`. They are verified last, because there may be thousands, and only a valid
   * certificate makes a replica accountable for that work.
   */
  async authentic(checks: readonly Check[]): Promise<boolean> {
    const own: Promise<boolean>[] = [];
    for (const check of checks) if (!("subject" in check)) own.push(this.#carryOut(check));
    let authentic = true;
    for (const good of await Promise.all(own)) authentic &&= good;
    if (authentic && own.length < checks.length) await this.clientsOnly(checks);
    return authentic;
  }

  /**
   * Verifies only client signatures and admissions, and stores each verdict in the check's `subject`. This
   * suffices for records from our own log: their certificates are trusted, but execution needs these
   * verdicts.
   */
  async clientsOnly(checks: readonly Check[]): Promise<void> {
    const unknown: ClientCheck[] = [];
    const reassignments: Promise<void>[] = [];
    for (const check of checks) {
      if (check.type === "admission") await this.#admission(check);
      if (check.type !== "client" || this.#isKnown(check)) continue;
      if (check.statement.type === "request") unknown.push(check);
      else reassignments.push(this.#assignment(check));
    }
    if (reassignments.length > 0) await Promise.all(reassignments);
    await this.#verifyRequests(unknown);
  }

  /** Whether a client has signed this request for a certified read at this replica. */
  isReadSigned({ client, topic, request, signature }: ReadRequest, replica: ReplicaId): Promise<boolean> {
    const { preamble, signatures } = this.#options;
    const message = readRequestStatement(lastingOf(preamble), replica, subjectOf(topic, request, digestOf));
    return signatures.verify({ publicKey: fromDigest(client), message, signature });
  }

  async #verifyRequests(unknown: readonly ClientCheck[]): Promise<void> {
    for (let first = 0; first < unknown.length; first += CLIENTS_MAX) {
      const some = unknown.slice(first, first + CLIENTS_MAX);
      const verdicts = await this.#options.signatures.verifyMany(some.map((check) => this.#signedOf(check)));
      for (const [index, check] of some.entries()) this.#note(check, verdicts[index] === true);
    }
  }

  #carryOut(check: Exclude<Check, ClientCheck | AdmissionCheck>): Promise<boolean> {
    switch (check.type) {
      case "identity":
        return this.#identity(check);
      case "certificate":
        return this.#certificate(check);
      case "share":
        return this.#share(check);
      case "later":
        return Promise.resolve(false);
    }
  }

  #identity(check: IdentityCheck): Promise<boolean> {
    const [identity, ...others] = this.#options.keys.identitiesOf(check.signer, check.claim);
    if (identity === undefined) return Promise.resolve(false);
    return others.length === 0 ? this.#isBy(identity, check) : this.#isByAny([identity, ...others], check);
  }

  async #isByAny(identities: readonly TrustedIdentity[], check: IdentityCheck): Promise<boolean> {
    for (const identity of identities) if (await this.#isBy(identity, check)) return true;
    return false;
  }

  #isBy({ bootEpoch, publicKey }: TrustedIdentity, check: IdentityCheck): Promise<boolean> {
    const { preamble, signatures } = this.#options;
    const claim = statementOf(check.claim, preamble, digestOf);
    const message = identityStatement(preamble, { replica: check.signer, bootEpoch }, claim);
    const signature = check.certificate;
    return this.#cache.answer([message, signature], () =>
      signatures.verify({ publicKey, message, signature }),
    );
  }

  #certificate(check: CertificateCheck): Promise<boolean> {
    const statement = statementOf(check.claim, this.#options.preamble, digestOf);
    return this.#cache.answer([statement, check.aggregate], async () => {
      const [good] = await this.#scheme(check.claim).verify([{ statement, certificate: check.aggregate }]);
      return good === true;
    });
  }

  #share({ claim, signer, share }: ShareCheck): Promise<boolean> {
    const statement = statementOf(claim, this.#options.preamble, digestOf);
    return this.#scheme(claim).verifyShare(statement, signer, share);
  }

  #scheme(claim: Claim): CertificateScheme {
    const scheme = schemeOf(claim);
    if (scheme === "tau") return this.#options.keys.tauOf(claim);
    return present(this.#options[scheme], "a scheme that the protocol asks for");
  }

  async #admission(check: AdmissionCheck): Promise<void> {
    check.subject.valid ??= (await this.#options.admission?.(check)) ?? false;
  }

  /**
   * Verifies a reassignment request or an approval. The verdict is cached, because every replica relays the request and it
   * appears again in the order. The cache key includes the public key, which the statement does not name.
   */
  async #assignment(check: ClientCheck): Promise<void> {
    const signed = this.#signedOf(check);
    const about = [signed.message, signed.publicKey, signed.signature];
    check.subject.valid = await this.#cache.answer(about, () => this.#options.signatures.verify(signed));
  }

  /** Whether the verdict on a client's signature is known. A cached verdict is copied into the subject. */
  #isKnown({ subject, statement, signature }: ClientCheck): boolean {
    if (statement.type === "request") subject.valid ??= this.#requests.get(statement.digest, signature);
    return subject.valid !== null;
  }

  #signedOf({ client, statement, signature }: ClientCheck): Signed {
    const message = clientStatementOf(statement, this.#options.preamble);
    return { publicKey: fromDigest(client), message, signature };
  }

  #note({ subject, statement, signature }: ClientCheck, good: boolean): void {
    subject.valid = good;
    if (statement.type === "request") this.#requests.set(statement.digest, signature, good);
  }
}
