/** A service's name and version. */
export interface ServiceVersion {
  readonly name: string;
  readonly version: string;
}

/** A change that the order has accepted, as one machine sees it. Keys and digests are in hex. */
export interface PendingReport {
  /** The change with its approvals, as `encodeChange` writes it, in base64. */
  readonly change: string;
  readonly digest: string;
  /** The host keys of the required members whose `Ready` has executed. Empty in the report of a learner. */
  readonly ready: readonly string[];
  /** The host keys of the required members that have got a new signer since, and can therefore not become ready. */
  readonly readmitted: readonly string[];
}

/** What one machine says about itself. The report has no proof, and is for operators and their commands. */
export interface MachineReport {
  /** The machine's host key. */
  readonly hostKey: string;
  /** `waiting`: a new machine that no change names yet. `fetching`: a member that lacks the state. */
  readonly role: "member" | "waiting" | "joining" | "fetching" | "leaving";
  readonly epoch: number;
  /** The number of changes that the epoch has accepted. */
  readonly serial: number;
  readonly pending: PendingReport | null;
  /** Why this machine is not ready for the pending change, as a sentence for operators; null if it is ready or not required. */
  readonly unready: string | null;
  /** Why the last change was cancelled when its conversion of the data failed. */
  readonly failure: string | null;
  /** The fraction of the state that has been fetched, from 0 to 1; null if none is being fetched. */
  readonly fetched: number | null;
  /** Whether this epoch has a stable checkpoint. */
  readonly isStable: boolean;
  /** The version of Destiny, and the highest feature level that it has. */
  readonly engine: { readonly version: string; readonly featureLevel: number };
  /** The versions of the service that the machine's program can run. */
  readonly services: readonly ServiceVersion[];
  /** By position: the signer that was readmitted in this epoch, or null if the member has the signer of the description. */
  readonly signers: readonly (ReadmittedSigner | null)[];
  /** The multi-signature key for replies that this machine uses when a threshold key is given up; null if the cluster has none. */
  readonly standbyKey: { readonly publicKey: string; readonly proof: string } | null;
  /** By position: the members' addresses in the machine's epoch. The cluster's identity has no addresses, and the next description needs them. */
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

/** What a machine serves about epochs, on its client port and at `GET /epochs`. */
export interface EpochSource {
  /** The bytes whose digest is the cluster's identity (`identityOf`). */
  readonly identity: Uint8Array;
  /** The encoded handovers. The one at index i ends epoch i. */
  handovers(): readonly Uint8Array[];
  report(): MachineReport;
}
