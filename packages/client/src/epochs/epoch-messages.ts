/** A service's name and version. */
export interface ServiceVersion {
  readonly name: string;
  readonly version: string;
}

/**
 * A change of members, keys or versions that has been ordered and is not yet in force, as one machine sees
 * the change. Keys and digests are in hex.
 */
export interface PendingReport {
  /** The change with its approvals, as `encodeChange` writes it, in base64. */
  readonly change: string;
  readonly digest: string;
  /**
   * The host keys of the members that the change requires, and whose statement of readiness has executed.
   * Empty if the reporting machine only fetches the state and executes nothing.
   */
  readonly ready: readonly string[];
  /**
   * The host keys of the required members whose signer was replaced after the change was accepted. These
   * members cannot become ready for the change.
   */
  readonly readmitted: readonly string[];
}

/**
 * A machine's report of its own role and progress in changes of the epoch. The report has no proof, and
 * serves only operators and the command line.
 */
export interface MachineReport {
  /** The machine's host key. */
  readonly hostKey: string;
  /** `waiting`: a new machine that no change names yet. `fetching`: a member that lacks the state. */
  readonly role: "member" | "waiting" | "joining" | "fetching" | "leaving";
  readonly epoch: number;
  /** The number of changes that the epoch has accepted. */
  readonly serial: number;
  readonly pending: PendingReport | null;
  /**
   * Why this machine is not ready for the pending change, as a sentence for operators; null if it is ready or
   * not required.
   */
  readonly unready: string | null;
  /**
   * The error of the service's data conversion, if that error has cancelled the last change; otherwise null.
   */
  readonly failure: string | null;
  /** The fraction of the state that has been fetched, from 0 to 1; null if none is being fetched. */
  readonly fetched: number | null;
  /**
   * Whether the machine knows a stable checkpoint of its epoch, which is a checkpoint that a quorum of the
   * members has confirmed.
   */
  readonly isStable: boolean;
  /**
   * Whether the machine's HTTP port serves data without a key or token. Absent if the machine runs no replica,
   * and up to version 0.9.0.
   */
  readonly isHttpOpen?: boolean | undefined;
  /** The version of Destiny, and the highest feature level that it has. */
  readonly engine: { readonly version: string; readonly featureLevel: number };
  /** The versions of the service that the machine's program can run. */
  readonly services: readonly ServiceVersion[];
  /** What an upgrade to the newest of them would convert and build, and what it means for clients. */
  readonly effects?: readonly string[] | undefined;
  /** The digest of the machine's program, in hex. Absent for the key-value store. */
  readonly programDigest?: string | undefined;
  /** The digest over all loaded modules. Absent for a program with one version. */
  readonly loadedDigest?: string | undefined;
  /** The versions that may run outside their realm. */
  readonly outsideRealm?: readonly string[] | undefined;
  /** The later versions that come from a version file of 0.7.0. */
  readonly sharingGlobals?: readonly string[] | undefined;
  /** The later versions that can come into force only after the feature level is raised. */
  readonly needingRaise?: readonly string[] | undefined;
  /** The later versions that fail the checks of a new version, each with the reason. */
  readonly flaws?: readonly { readonly version: string; readonly flaw: string }[] | undefined;
  /**
   * Indexed by replica id: the keys of the signer that has replaced the member's lost signer in this epoch,
   * or null if the member still has the signer that the epoch's description names.
   */
  readonly signers: readonly (ReadmittedSigner | null)[];
  /**
   * The multi-signature key with which this machine would sign replies after the cluster stops using its
   * threshold key; null if there is no such key.
   */
  readonly standbyKey: { readonly publicKey: string; readonly proof: string } | null;
  /**
   * Indexed by replica id: the members' addresses in the machine's epoch. The next epoch's description needs
   * the addresses, and the bytes from which the cluster's identity is computed omit them.
   */
  readonly addresses: readonly MemberAddresses[];
}

interface Address {
  readonly host: string;
  readonly port: number;
}

/** The four addresses of a member, as in the genesis. */
export interface MemberAddresses {
  readonly mesh: Address;
  readonly client: Address;
  readonly http: Address | null;
  readonly status: Address | null;
}

/** The public keys of a signer, in hex. */
export interface ReadmittedSigner {
  readonly bootEpoch: number;
  readonly identityKey: string;
  readonly shareKey: string;
  readonly shareProof: string;
}

/** The data about epochs that a machine serves on its client port and at `GET /epochs`. */
export interface EpochSource {
  /** The bytes whose digest is the cluster's identity (`identityOf`). */
  readonly identity: Uint8Array;
  /** The encoded handovers. The one at index i ends epoch i. */
  handovers(): readonly Uint8Array[];
  report(): MachineReport;
}
