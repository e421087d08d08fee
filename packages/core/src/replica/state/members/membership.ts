import type { Members } from "../../../agreement/agreement.ts";
import type { Effect } from "../../../effects/effects.ts";
import { CONFIGURATION_MAX, type Configuration } from "../../../kernel/configurations.ts";
import { type Digest, type ReplicaId, ROOT, type SequenceNumber } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import type { PagedState } from "../../../service/interface/service.ts";
import { sameBytes } from "../../../wire/clients/reply.ts";
import { type Administrators, hasEnoughApprovals } from "../../../wire/members/approval.ts";
import {
  digestOfReplacement,
  type GenesisMember,
  type Readmission,
  type ReadmissionApprovals,
} from "../../../wire/members/readmission.ts";
import { decodeRoster, encodeRoster, GENESIS_ROSTER, type Roster } from "../../../wire/members/roster.ts";
import type { SubsystemIdentity } from "../../../wire/members/subsystem-identity.ts";
import { DecodeError } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";

/**
 * Minimum number of slots between the first two readmissions of one replica. The distance doubles with each
 * further readmission (hybster.md 10.1).
 */
const BACK_OFF_SLOTS = 8;
const BACK_OFF_DOUBLINGS_MAX = 10;

/** The identities of the replicas, in a cluster that supports readmission of trusted subsystems. */
export interface Identities {
  /** The keys that the genesis lists for each replica, indexed by replica id. */
  readonly genesis: readonly GenesisMember[];
  /** The identity of this replica's trusted subsystem in the current run. */
  readonly own: SubsystemIdentity;
  /** The approvals of `own`, if this replica's subsystem is external and replaces another. */
  readonly approved?: ReadmissionApprovals | undefined;
}

export interface MembershipOptions {
  readonly self: ReplicaId;
  readonly hash: Hash;
  /** Null if the cluster does not support readmission. */
  readonly identities: Identities | null;
  /** The keys that approve new external subsystems. Without them no external subsystem is admitted. */
  readonly administrators?: Administrators | undefined;
  readonly push: (effect: Effect) => void;
}

/**
 * Tracks the identity of each replica's trusted subsystem: the roster in the replicated state, and the newest
 * known roster, which can be ahead of execution after a restart.
 */
export class Membership implements Members, PagedState {
  readonly pageCount = 1;
  readonly #options: MembershipOptions;
  /** The roster after the last executed slot. */
  #executedRoster: Roster = GENESIS_ROSTER;
  /** The newest roster that this replica ever executed. After a restart, `#executedRoster` can be older. */
  #newestRoster: Roster = GENESIS_ROSTER;
  #dirty = true;
  #isStarted = false;
  readonly #tables = new Map<Configuration, Digest>();
  /** Follows from the newest roster, and changes only with that roster. */
  ownSince: Configuration;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.ownSince = this.#findOwnSince();
  }

  get configuration(): Configuration {
    return this.#newestRoster.configuration;
  }

  get executed(): Configuration {
    return this.#executedRoster.configuration;
  }

  #findOwnSince(): Configuration {
    const { self, identities } = this.#options;
    if (identities === null) return 0;
    const current = this.#newestRoster.identity(self, this.configuration);
    const { bootEpoch } = current ?? identities.genesis[self] ?? { bootEpoch: -1 };
    if (bootEpoch !== identities.own.bootEpoch) return Number.POSITIVE_INFINITY;
    return current?.configuration ?? 0;
  }

  /** The boot epoch of a replica's identity after the last executed slot. */
  epochOf(replica: ReplicaId): number {
    const genesis = this.#options.identities?.genesis[replica]?.bootEpoch ?? 0;
    return this.#executedRoster.identity(replica, this.executed)?.bootEpoch ?? genesis;
  }

  since(replica: ReplicaId, configuration: Configuration): Configuration {
    const identity = this.#newestRoster.identity(replica, configuration);
    return identity === undefined ? Number.POSITIVE_INFINITY : (identity?.configuration ?? 0);
  }

  table(configuration: Configuration): Digest | null {
    if (configuration > this.configuration) return null;
    const known = this.#tables.get(configuration);
    if (known !== undefined) return known;
    const table = this.#newestRoster.table(configuration, this.#options.hash);
    if (table !== null) this.#tables.set(configuration, table);
    return table;
  }

  /** The replica that has this host key, or null. */
  hostOf(key: Digest): ReplicaId | null {
    const index = this.#options.identities?.genesis.findIndex(({ hostKey }) => hostKey === key) ?? -1;
    return index < 0 ? null : index;
  }

  /**
   * Whether a request signed by `key` counts as a readmission, and not as a client's command. A readmission
   * that carries approvals counts as a command in a cluster without external subsystems.
   */
  recognizes({ approved }: Readmission, key: Digest): boolean {
    if (this.hostOf(key) === null) return false;
    return (
      approved === null || this.#options.identities?.genesis.some(({ isExternal }) => isExternal) === true
    );
  }

  /**
   * Whether a readmission signed by `key` would succeed at this slot. Depends only on its bytes and the state.
   */
  admits(readmission: Readmission, key: Digest, seq: SequenceNumber): boolean {
    const { replica, predecessor, subsystem, valid } = readmission;
    if (valid !== true || this.hostOf(key) !== replica || this.executed >= CONFIGURATION_MAX) return false;
    if (predecessor !== this.epochOf(replica) || subsystem.bootEpoch === predecessor) return false;
    const member = this.#executedRoster.of(replica);
    if (member !== null && seq < member.seq + backOff(member.admissions)) return false;
    return !this.#isUsed(subsystem) && this.#hasApproval(readmission, key);
  }

  /** Executes a readmission. Returns whether it succeeded. */
  admit(readmission: Readmission, key: Digest, seq: SequenceNumber): boolean {
    if (!this.admits(readmission, key, seq)) return false;
    this.#executedRoster = this.#executedRoster.admit(readmission.replica, readmission.subsystem, seq);
    this.#dirty = true;
    this.#adoptRoster(this.#executedRoster);
    return true;
  }

  /** Restores a roster from this replica's disk. */
  recover(roster: Roster): void {
    if (roster.configuration > this.configuration) this.#setNewestRoster(roster);
  }

  #setNewestRoster(roster: Roster): void {
    this.#newestRoster = roster;
    this.ownSince = this.#findOwnSince();
  }

  /** After a restart, gives the driver the known keys, which it needs to verify the first message. */
  start(): void {
    this.#isStarted = true;
    if (this.configuration > 0) this.#options.push({ type: "configure", roster: this.#newestRoster });
  }

  takeDirty(): readonly number[] {
    const dirty = this.#dirty ? [0] : [];
    this.#dirty = false;
    return dirty;
  }

  page(_index: number): Uint8Array {
    return encodeRoster(this.#executedRoster);
  }

  load(pages: readonly Uint8Array[]): void {
    const [page] = pages;
    if (page === undefined || pages.length !== 1) throw new DecodeError("a roster of another shape");
    this.#executedRoster = decodeRoster(page);
    this.#dirty = true;
    // The log is read after the checkpoint. Persisting the checkpoint's roster would replace a newer one there.
    if (this.#isStarted) this.#adoptRoster(this.#executedRoster);
    else this.recover(this.#executedRoster);
  }

  /** Adopts a newer roster, and persists it before any message certified in the new configuration is sent. */
  #adoptRoster(roster: Roster): void {
    if (roster.configuration <= this.configuration) return;
    this.#setNewestRoster(roster);
    this.#options.push({ type: "persist", record: { instance: ROOT, seq: 0, message: roster } });
    this.#options.push({ type: "configure", roster });
  }

  /**
   * Whether the readmission has the approvals that its replica needs: none, unless the subsystem is external.
   */
  #hasApproval({ replica, predecessor, subsystem, approved }: Readmission, hostKey: Digest): boolean {
    const { identities, administrators, hash } = this.#options;
    if (identities?.genesis[replica]?.isExternal !== true) return approved === null;
    if (approved === null || administrators === undefined) return false;
    invariant(
      approved.approvals.every(({ valid }) => valid !== null),
      "the edge has looked at every approval before a value is decided here",
    );
    const digest = digestOfReplacement(
      { hostKey, predecessor, subsystem, evidence: approved.evidence },
      hash,
    );
    return approved.digest === digest && hasEnoughApprovals(approved.approvals, administrators);
  }

  /**
   * Whether a known identity already uses one of these keys. Keys must be unique across replicas and boots.
   */
  #isUsed(subsystem: SubsystemIdentity): boolean {
    const genesis: readonly SubsystemKeys[] = this.#options.identities?.genesis ?? [];
    const admitted: readonly SubsystemKeys[] = this.#executedRoster.members.flatMap(
      ({ identities }) => identities,
    );
    return [...genesis, ...admitted].some(
      (keys) =>
        sameBytes(keys.identityKey, subsystem.identityKey) || sameBytes(keys.shareKey, subsystem.shareKey),
    );
  }
}

type SubsystemKeys = Pick<SubsystemIdentity, "identityKey" | "shareKey">;

function backOff(admissions: number): number {
  return BACK_OFF_SLOTS * 2 ** Math.min(admissions - 1, BACK_OFF_DOUBLINGS_MAX);
}
