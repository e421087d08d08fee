import type { JobResult, Share } from "@destiny/core/effects/effects";
import { type Configuration, configurationOf } from "@destiny/core/kernel/configurations";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { Identities } from "@destiny/core/replica/state/members/membership";
import type {
  Check,
  ClientCheck,
  IdentityCheck,
  ReadmissionCheck,
  ShareCheck,
} from "@destiny/core/wire/check";
import { type Claim, isTrusted, schemeOf, statementOf, viewNamedBy } from "@destiny/core/wire/claim";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import type { ReadmissionApprovals } from "@destiny/core/wire/members/readmission";
import { GENESIS_ROSTER, type Roster } from "@destiny/core/wire/members/roster";
import type { SubsystemIdentity } from "@destiny/core/wire/members/subsystem-identity";
import type { Message } from "@destiny/core/wire/peers/messages";
import { fromDigest } from "@destiny/core/wire/reader";
import { identityStatement, type Preamble } from "@destiny/core/wire/statement";
import { hasSubject } from "@destiny/core/wire/verdicts";
import { ModelScheme, modelShare } from "@destiny/crypto/certificates/model";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type CertifyOutcome, type CertifyRequest, requestOfClaim } from "@destiny/signer/counters/request";
import { ThreshSign } from "@destiny/signer/counters/threshsign";
import { ModelAdministrators, NO_EVIDENCE } from "./administrators.ts";
import { ModelKeys } from "./model-keys.ts";
import { type EpochKeys, FIRST_BOOT, type MemberKeys, Signers } from "./signers.ts";

const NOTHING: Uint8Array = new Uint8Array(0);
/**
 * The boot epoch of each subsystem. The map is global, because a subsystem outlives the epoch in which it was
 * made.
 */
const BOOT_EPOCHS = new WeakMap<ThreshSign, number>();

export interface TrustOptions {
  readonly faults: FaultModel;
  /** The number of instances for which the trusted subsystems certify. */
  readonly instances: number;
  readonly seed: number;
  /** The keys of this epoch. Absent in a cluster whose members never change. */
  readonly epoch?: EpochKeys;
  /** Whether the signers are external, so that a new one needs approvals. */
  readonly hasExternalSigners?: boolean | undefined;
}

/** A claim that a replica has signed, with its trusted subsystem or its own key. */
export interface Signed {
  readonly replica: ReplicaId;
  /** The boot epoch of the replica's trusted subsystem at the time of signing. */
  readonly bootEpoch: number;
  readonly claim: Claim;
  readonly result: JobResult & { readonly type: "certified" };
}

/**
 * All the keys of one epoch of a simulated cluster: its certificate schemes, trusted subsystems and clients,
 * by model cryptography.
 */
export class Trust {
  readonly preamble: Preamble;
  /** Present if the signers are external. */
  readonly administrators: ModelAdministrators | undefined;
  readonly #options: TrustOptions;
  /** The scheme tau of each configuration. */
  readonly #tau: ModelScheme[] = [];
  readonly #pi: ModelScheme;
  readonly #sigma: ModelScheme;
  readonly #keys: ModelKeys;
  /**
   * The messages found authentic, each with its instance. Checks are pure, so one verdict serves all
   * receivers.
   */
  readonly #authentic = new WeakMap<Message, InstanceId>();

  readonly #watchers: ((signed: Signed) => void)[] = [];
  readonly #signers: Signers;
  /** The newest roster that any replica knows. */
  #roster: Roster = GENESIS_ROSTER;
  readonly #estranged = new Set<ReplicaId>();
  readonly #approved = new Map<ThreshSign, ReadmissionApprovals>();

  constructor(options: TrustOptions) {
    const { faults, seed, epoch } = options;
    const { n, oneCorrect, fastQuorum } = faults;
    this.#options = options;
    const cluster = digestOf(new TextEncoder().encode(`cluster ${seed}`));
    this.preamble = { cluster, configuration: epoch?.number ?? 0 };
    const signers = new Signers(n, epoch);
    this.#signers = signers;
    const scheme = (name: string, threshold: number): ModelScheme =>
      new ModelScheme({ kind: "threshold", n, threshold, ...signers.group(`${name} ${seed}`) });
    this.#pi = scheme("pi", oneCorrect);
    this.#sigma = scheme("sigma", fastQuorum);
    this.#keys = new ModelKeys(`keys ${seed}`);
    this.administrators = options.hasExternalSigners
      ? new ModelAdministrators(this.#keys, this.preamble)
      : undefined;
  }

  /** Calls `watcher` for everything that a replica signs, before the replica gets the result. */
  watch(watcher: (signed: Signed) => void): void {
    this.#watchers.push(watcher);
  }

  /** Creates a trusted subsystem with the replica's first keys of this epoch, and with counters at 0. */
  createSubsystem(replica: ReplicaId): ThreshSign {
    return this.#create(replica, this.#signers.first(replica));
  }

  /**
   * Creates a replacement for a subsystem that has lost its memory. Its identity is new and not admitted yet.
   * If the cluster has administrators, they approve it.
   */
  renewSubsystem(replica: ReplicaId): ThreshSign {
    const renewed = this.unapprovedSubsystem(replica);
    const approved = this.administrators?.approve({
      hostKey: this.hostKey(this.#signers.name(replica)),
      predecessor: this.#roster.of(replica)?.identities.at(-1)?.bootEpoch ?? this.#signers.first(replica),
      subsystem: this.#selfDescription(replica, bootEpochOf(renewed)),
      evidence: NO_EVIDENCE,
    });
    if (approved !== undefined) this.#approved.set(renewed, approved);
    return renewed;
  }

  /** A subsystem with a new identity that no administrator has seen. */
  unapprovedSubsystem(replica: ReplicaId): ThreshSign {
    return this.#create(replica, this.#signers.renew(replica));
  }

  /** A second subsystem with the keys and the present counters of this one. */
  copySubsystem(replica: ReplicaId, subsystem: ThreshSign): ThreshSign {
    const copy = this.#create(replica, bootEpochOf(subsystem));
    copy.importState(subsystem.exportState());
    return copy;
  }

  /** The identities of all replicas, as given to the replica that has this subsystem. */
  identities(replica: ReplicaId, subsystem: ThreshSign): Identities {
    const genesis = Array.from({ length: this.#options.faults.n }, (_, id) => ({
      hostKey: this.hostKey(this.#signers.name(id)),
      ...this.#selfDescription(id, this.#signers.first(id)),
      isExternal: this.administrators !== undefined,
    }));
    const own = this.#selfDescription(replica, bootEpochOf(subsystem));
    return { genesis, own, approved: this.#approved.get(subsystem) };
  }

  /** Ignores this replica's key tables in {@link configure} from now on, because its stored data is wrong. */
  estrange(replica: ReplicaId): void {
    this.#estranged.add(replica);
  }

  /** Records a replica's key tables, and asserts that they agree with those of the other replicas. */
  configure(roster: Roster, replica: ReplicaId): void {
    if (this.#estranged.has(replica)) return;
    const ahead = roster.configuration > this.#roster.configuration;
    const [older, newer] = ahead ? [this.#roster, roster] : [roster, this.#roster];
    const { configuration } = older;
    invariant(
      newer.table(configuration, digestOf) === older.table(configuration, digestOf),
      "all replicas have the same key tables",
    );
    this.#roster = newer;
  }

  #create(replica: ReplicaId, bootEpoch: number): ThreshSign {
    const secret = this.#shareSecret(replica, bootEpoch);
    const subsystem = new ThreshSign({
      hash: digestOf,
      preamble: this.preamble,
      replica,
      bootEpoch,
      instances: this.#options.instances,
      shares: {
        sign: async (statements) => statements.map((statement) => modelShare(secret, statement)),
        signSync: (statement) => modelShare(secret, statement),
      },
      identity: { sign: this.#keys.signer(this.#identity(replica, bootEpoch)) },
    });
    BOOT_EPOCHS.set(subsystem, bootEpoch);
    return subsystem;
  }

  /** The public key of a client by its number. */
  clientKey(client: number): Digest {
    return this.#keys.publicKey(this.#options.faults.n + client);
  }

  /** The host key of the member with this name, which need not belong to this epoch. */
  hostKey(name: MemberKeys["name"]): Digest {
    return this.#keys.publicKey(`host ${name}`);
  }

  /** The host keys of this epoch's members. */
  get hostKeys(): readonly Digest[] {
    return Array.from({ length: this.#options.faults.n }, (_, id) => this.hostKey(this.#signers.name(id)));
  }

  /** Returns a function that signs statements with a client's key. */
  clientSigner(key: Digest): (statement: Uint8Array) => Uint8Array {
    return this.#keys.signer(key);
  }

  /** Signs a claim for a replica, with its trusted subsystem if the claim requires that. */
  certify(replica: ReplicaId, subsystem: ThreshSign, claim: Claim): JobResult {
    const result = this.sign(replica, claim, (request) => subsystem.certify(request));
    this.announce(replica, subsystem, claim, result);
    return result;
  }

  /** Tells the watchers of a result of {@link sign}. */
  announce(replica: ReplicaId, subsystem: ThreshSign, claim: Claim, result: JobResult): void {
    const bootEpoch = bootEpochOf(subsystem);
    if (result.type === "certified")
      for (const watcher of this.#watchers) watcher({ replica, bootEpoch, claim, result });
  }

  /**
   * Signs a claim without telling the watchers. `askSubsystem` gets the claims that need the trusted
   * subsystem.
   */
  sign(
    replica: ReplicaId,
    claim: Claim,
    askSubsystem: (request: CertifyRequest) => CertifyOutcome,
  ): JobResult {
    if (claim.type === "request" || claim.type === "vouch") {
      const certificate = this.#keys.signer(this.hostKey(this.#signers.name(replica)))(
        this.#statement(claim),
      );
      return { type: "certified", share: NOTHING, certificate };
    }
    if (!isTrusted(claim)) {
      const share = modelShare(this.#scheme(claim).secret(replica), this.#statement(claim));
      return { type: "certified", share, certificate: NOTHING };
    }
    const outcome = askSubsystem(requestOfClaim(claim));
    if (!outcome.ok) return { type: "refused" };
    const { share = NOTHING, certificate, old } = outcome;
    return { type: "certified", share, certificate, ...(old !== undefined && { old }) };
  }

  combine(claim: Claim, shares: readonly Share[]): JobResult {
    const { certificate, culprits } = this.#scheme(claim).combineSync(this.#statement(claim), shares);
    return { type: "combined", aggregate: certificate ?? null, culprits: culprits ?? [] };
  }

  /**
   * Whether the replicas' signatures in a message of this instance are valid. Skips the checks that have a
   * subject.
   */
  authenticate(instance: InstanceId, message: Message, checks: readonly Check[]): boolean {
    if (this.#authentic.get(message) === instance) return true;
    if (!checks.every((check) => hasSubject(check) || this.holds(check))) return false;
    this.#authentic.set(message, instance);
    return true;
  }

  /** The verdict of one check. */
  holds(check: Check): boolean {
    switch (check.type) {
      case "identity":
        return this.#epochsFor(check).some((bootEpoch) => this.#isBy(bootEpoch, check));
      case "certificate":
        return this.#scheme(check.claim).verifySync(this.#statement(check.claim), check.aggregate);
      case "share":
        return this.#verifiesShare(check);
      case "client":
        return this.#signedByClient(check);
      case "admission":
        return this.#isAttested(check);
      case "later":
        return false;
    }
  }

  /**
   * The boot epochs that may certify a claim: that of the view's configuration if the claim names a view,
   * otherwise any that the signer has had.
   */
  #epochsFor({ signer, claim }: IdentityCheck): readonly number[] {
    const view = viewNamedBy(claim);
    const first = this.#signers.first(signer);
    if (view === null) {
      const admitted = this.#roster.of(signer)?.identities ?? [];
      return [first, ...admitted.map(({ bootEpoch }) => bootEpoch)];
    }
    const identity = this.#roster.identity(signer, configurationOf(view, this.#options.faults.n));
    return identity === undefined ? [] : [identity?.bootEpoch ?? first];
  }

  #isBy(bootEpoch: number, { signer: replica, claim, certificate }: IdentityCheck): boolean {
    const signed = identityStatement(this.preamble, { replica, bootEpoch }, this.#statement(claim));
    return this.#keys.verify(this.#identity(replica, bootEpoch), signed, certificate);
  }

  /**
   * Models attestation: an identity is valid if its keys and proofs equal those that this class derives for
   * it.
   */
  #isAttested({ replica, subsystem }: ReadmissionCheck): boolean {
    const { bootEpoch } = subsystem;
    if (replica >= this.#options.faults.n || bootEpoch > this.#signers.newest(replica)) return false;
    const own = this.#selfDescription(replica, bootEpoch);
    const fields = ["identityKey", "shareKey", "shareProof", "attestation"] as const;
    return fields.every((field) => Buffer.compare(own[field], subsystem[field]) === 0);
  }

  #selfDescription(replica: ReplicaId, bootEpoch: number): SubsystemIdentity {
    const key = this.#identity(replica, bootEpoch);
    const shareKey = fromDigest(this.#keys.publicKey(`share ${this.#signers.name(replica)} ${bootEpoch}`));
    const attestation = this.#keys.signer(key)(shareKey);
    return { bootEpoch, tier: 0, identityKey: fromDigest(key), shareKey, shareProof: NOTHING, attestation };
  }

  #verifiesShare({ claim, signer, share }: ShareCheck): boolean {
    return this.#scheme(claim).verifyShareSync(this.#statement(claim), signer, share);
  }

  #signedByClient({ client, statement, signature }: ClientCheck): boolean {
    return this.#keys.verify(client, clientStatementOf(statement, this.preamble), signature);
  }

  #identity(replica: ReplicaId, bootEpoch: number): Digest {
    const name = this.#signers.name(replica);
    return this.#keys.publicKey(bootEpoch === FIRST_BOOT ? name : `replica ${name} ${bootEpoch}`);
  }

  #shareSecret(replica: ReplicaId, bootEpoch: number): string {
    const { seed } = this.#options;
    if (bootEpoch === FIRST_BOOT) return this.#signers.secret(`tau ${seed}`, replica);
    return digestOf(new TextEncoder().encode(`share ${this.#signers.name(replica)} ${bootEpoch} ${seed}`));
  }

  #scheme(claim: Claim): ModelScheme {
    const scheme = schemeOf(claim);
    if (scheme !== "tau") return scheme === "pi" ? this.#pi : this.#sigma;
    return this.#tauOf(configurationOf(viewNamedBy(claim) ?? 0, this.#options.faults.n));
  }

  /** The scheme tau with the keys of a configuration. */
  #tauOf(configuration: Configuration): ModelScheme {
    const known = this.#tau[configuration];
    if (known !== undefined) return known;
    const { faults, seed } = this.#options;
    const { n, quorum: threshold } = faults;
    const secrets = Array.from({ length: n }, (_, replica) => {
      const { bootEpoch = this.#signers.first(replica) } =
        this.#roster.identity(replica, configuration) ?? {};
      return this.#shareSecret(replica, bootEpoch);
    });
    const { seed: name } = this.#signers.group(
      configuration === 0 ? `tau ${seed}` : `tau ${seed} ${configuration}`,
    );
    const scheme = new ModelScheme({ kind: "threshold", n, threshold, seed: name, secrets });
    this.#tau[configuration] = scheme;
    return scheme;
  }

  #statement(claim: Claim): Uint8Array {
    return statementOf(claim, this.preamble, digestOf);
  }
}

/** The boot epoch of a subsystem that a {@link Trust} has made. */
export function bootEpochOf(subsystem: ThreshSign): number {
  return BOOT_EPOCHS.get(subsystem) ?? FIRST_BOOT;
}

/**
 * What a simulated cluster needs of its keys. {@link Trust} implements it, and so does the cheaper
 * `CrashTrust`.
 */
export type ClusterTrust = Pick<
  Trust,
  | "preamble"
  | "watch"
  | "createSubsystem"
  | "clientKey"
  | "clientSigner"
  | "certify"
  | "combine"
  | "authenticate"
  | "holds"
> &
  Partial<Pick<Trust, "renewSubsystem" | "identities" | "configure" | "estrange" | "administrators">> & {
    /**
     * Whether a message of an instance needs no checks. If this method is absent, every message is checked.
     */
    knows?(instance: InstanceId, message: Message): boolean;
  };
