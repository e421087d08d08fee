import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type {
  CertificateCheck,
  Check,
  ClientCheck,
  IdentityCheck,
  ReadmissionCheck,
  ShareCheck,
} from "@destiny/core/wire/check";
import { statementOf } from "@destiny/core/wire/claim";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import type { ReadRequest } from "@destiny/core/wire/clients/client-reads";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { fromDigest } from "@destiny/core/wire/reader";
import { identityStatement, lastingOf, readRequestStatement } from "@destiny/core/wire/statement";
import { hasSubject, type Verdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Signed } from "@destiny/crypto/signatures/ed25519";
import type { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { allOf, andThen, type MaybePromise } from "@destiny/system/time/maybe-promise";
import { type EpochSchemes, schemeFor, type TrustedIdentity } from "./key-tables.ts";
import { RequestVerdicts } from "./request-verdicts.ts";

/**
 * Caches finished and pending signature checks, as one header arrives in a proposal and again as evidence.
 */
class VerifiedCache {
  readonly #verdicts: BoundedMap<string, MaybePromise<boolean>>;

  constructor(sizeMax: number) {
    this.#verdicts = new BoundedMap(sizeMax);
  }

  /**
   * The verdict for a statement and its proof. Calls `verify` only on a miss; concurrent callers share the
   * call.
   */
  answer(about: readonly Uint8Array[], verify: () => MaybePromise<boolean>): MaybePromise<boolean> {
    const key = digestOf(...about);
    const found = this.#verdicts.get(key);
    if (found !== undefined) return found;
    const answer = verify();
    this.#verdicts.set(key, answer);
    return answer;
  }
}

/**
 * Number of cached verdicts on replicas' signatures and reassignment requests: enough for several windows.
 */
const CACHE_MAX = 4_096;

/**
 * Client signatures of one message that are verified at a time (10 ms of work), so that other checks can
 * interleave.
 */
const CLIENT_SIGNATURES_MAX = 256;

export interface VerifierOptions extends EpochSchemes {
  readonly signatures: SignatureVerifier;
  /** Verifies a new trusted subsystem's attestation and keys; absent if the cluster has no readmission. */
  readonly readmission?: ((check: ReadmissionCheck) => Promise<boolean>) | undefined;
}

/**
 * Carries out the checks that the core names. A few Ed25519 signatures are verified at once; many of them,
 * and BLS certificates, are verified in batches, and their verdicts are promised.
 */
export class Verifier {
  readonly #options: VerifierOptions;
  readonly #cache: VerifiedCache = new VerifiedCache(CACHE_MAX);
  readonly #requestVerdicts: RequestVerdicts = new RequestVerdicts();

  constructor(options: VerifierOptions) {
    this.#options = options;
  }

  /**
   * Returns the verdict of each check of a message, for `applyVerdicts`. Client signatures are verified last,
   * because there may be thousands, and only a valid certificate makes a replica accountable for that work.
   * If a replica's signature is invalid, no client signature is verified and all verdicts are false.
   */
  verify(checks: readonly Check[]): MaybePromise<Verdicts> {
    const ofReplicas: MaybePromise<boolean>[] = [];
    for (const check of checks) if (!hasSubject(check)) ofReplicas.push(this.#runCheck(check));
    return andThen(allOf(ofReplicas), (verdicts) => {
      if (verdicts.includes(false)) return checks.map(() => false);
      return verdicts.length === checks.length ? verdicts : this.verifyClients(checks);
    });
  }

  /**
   * Like {@link verify}, but verifies only client signatures and readmissions, and takes all other checks to
   * hold. This suffices for records from this replica's own log: their certificates are trusted, but
   * execution needs the verdicts on their requests.
   */
  verifyClients(checks: readonly Check[]): MaybePromise<Verdicts> {
    const verdicts = new Array<boolean>(checks.length).fill(false);
    const requests: number[] = [];
    const others: number[] = [];
    for (let index = 0; index < checks.length; index += 1) {
      const check = checks[index] as Check;
      const known = hasSubject(check) ? this.#knownVerdict(check) : true;
      if (known !== null) verdicts[index] = known;
      else if (check.type === "client" && check.statement.type === "request") requests.push(index);
      else others.push(index);
    }
    if (others.length === 0) return this.#verifyRequests(checks, requests, verdicts);
    return this.#verifyOthers(checks, others, verdicts).then(() =>
      this.#verifyRequests(checks, requests, verdicts),
    );
  }

  /** The verdict of one check of a client's signature over its request. */
  verifyRequest(check: ClientCheck): MaybePromise<boolean> {
    return (
      this.#knownVerdict(check) ??
      andThen(this.#options.signatures.verify(this.#signatureToVerify(check)), (good) => {
        this.#remember(check, good);
        return good;
      })
    );
  }

  /** Whether a client has signed this request for a certified read at this replica. */
  isReadSigned(
    { client, topic, request, signature }: ReadRequest,
    replica: ReplicaId,
  ): MaybePromise<boolean> {
    const { preamble, signatures } = this.#options;
    const message = readRequestStatement(lastingOf(preamble), replica, subjectOf(topic, request, digestOf));
    return signatures.verify({ publicKey: fromDigest(identityOf(client)), message, signature });
  }

  /**
   * Verifies the requests' signatures at these indexes of `checks`, fills in `verdicts` there, and returns
   * `verdicts`.
   */
  #verifyRequests(checks: readonly Check[], indexes: number[], verdicts: boolean[]): MaybePromise<Verdicts> {
    const some = indexes.splice(0, CLIENT_SIGNATURES_MAX);
    const signed: Signed[] = [];
    for (const index of some) signed.push(this.#signatureToVerify(checks[index] as ClientCheck));
    return andThen(this.#options.signatures.verifyMany(signed), (found) => {
      for (const [at, index] of some.entries()) {
        verdicts[index] = found[at] === true;
        this.#remember(checks[index] as ClientCheck, found[at] === true);
      }
      return indexes.length === 0 ? verdicts : this.#verifyRequests(checks, indexes, verdicts);
    });
  }

  /**
   * Like `#verifyRequests`, for readmissions, reassignment requests and approvals. The verdicts on signatures
   * are cached, because every replica relays such a request and it appears again in the order. The cache key
   * includes the public key, which the statement does not name.
   */
  async #verifyOthers(
    checks: readonly Check[],
    indexes: readonly number[],
    verdicts: boolean[],
  ): Promise<void> {
    const signatures: number[] = [];
    for (const index of indexes) {
      const check = checks[index] as Check;
      if (check.type === "admission") verdicts[index] = (await this.#options.readmission?.(check)) === true;
      else signatures.push(index);
    }
    const pending = signatures.map(async (index) => {
      const signed = this.#signatureToVerify(checks[index] as ClientCheck);
      const about = [signed.message, signed.publicKey, signed.signature];
      verdicts[index] = await this.#cache.answer(about, () => this.#options.signatures.verify(signed));
    });
    await Promise.all(pending);
  }

  #runCheck(check: Exclude<Check, ClientCheck | ReadmissionCheck>): MaybePromise<boolean> {
    switch (check.type) {
      case "identity":
        return this.#verifyIdentity(check);
      case "certificate":
        return this.#verifyCertificate(check);
      case "share":
        return this.#verifyShare(check);
      case "later":
        return false;
    }
  }

  #verifyIdentity(check: IdentityCheck): MaybePromise<boolean> {
    const { keys } = this.#options;
    const { signer, claim, certificate } = check;
    const [identity, ...others] = keys.identitiesOf(signer, claim);
    if (identity === undefined) return false;
    if (claim.type === "slot" && keys.shareCertificates !== undefined)
      return keys.shareCertificates.verify(claim, signer, certificate, keys.tauOf(claim));
    return others.length === 0
      ? this.#isSignedBy(identity, check)
      : this.#isSignedByAny([identity, ...others], check);
  }

  async #isSignedByAny(identities: readonly TrustedIdentity[], check: IdentityCheck): Promise<boolean> {
    for (const identity of identities) if (await this.#isSignedBy(identity, check)) return true;
    return false;
  }

  #isSignedBy({ bootEpoch, publicKey }: TrustedIdentity, check: IdentityCheck): MaybePromise<boolean> {
    const { preamble, signatures } = this.#options;
    const claim = statementOf(check.claim, preamble, digestOf);
    const message = identityStatement(preamble, { replica: check.signer, bootEpoch }, claim);
    const signature = check.certificate;
    return this.#cache.answer([message, signature], () =>
      signatures.verify({ publicKey, message, signature }),
    );
  }

  #verifyCertificate(check: CertificateCheck): MaybePromise<boolean> {
    const statement = statementOf(check.claim, this.#options.preamble, digestOf);
    const claims = [{ statement, certificate: check.aggregate }];
    return this.#cache.answer([statement, check.aggregate], () =>
      andThen(schemeFor(check.claim, this.#options).verify(claims), ([good]) => good === true),
    );
  }

  #verifyShare({ claim, signer, share }: ShareCheck): MaybePromise<boolean> {
    const statement = statementOf(claim, this.#options.preamble, digestOf);
    return schemeFor(claim, this.#options).verifyShare(statement, signer, share);
  }

  /** The verdict that the subject has already, or that is cached for a request. Null if there is none. */
  #knownVerdict(check: ClientCheck | ReadmissionCheck): boolean | null {
    if (check.subject.valid !== null) return check.subject.valid;
    if (check.type !== "client" || check.statement.type !== "request") return null;
    return this.#requestVerdicts.get(check.statement.digest, check.signature);
  }

  #remember({ statement, signature }: ClientCheck, good: boolean): void {
    if (statement.type === "request") this.#requestVerdicts.set(statement.digest, signature, good);
  }

  #signatureToVerify({ client, statement, signature }: ClientCheck): Signed {
    const message = clientStatementOf(statement, this.#options.preamble);
    return { publicKey: fromDigest(client), message, signature };
  }
}
