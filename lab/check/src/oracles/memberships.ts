import type { Digest, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { Administrators } from "@destiny/core/wire/members/approval";
import { demand } from "./violation.ts";

/** Boot epoch of every trusted subsystem at first. */
const FIRST_EPOCH = 1;
/** Slots between two readmissions of one replica, at first; doubles with each (hybster.md 10.1). */
const BACK_OFF = 8;

/** A trusted subsystem of a replica, and since when it speaks for it. */
interface Identity {
  readonly epoch: number;
  readonly configuration: number;
  /** Slot whose execution admitted it; none of the genesis. */
  readonly seq: SequenceNumber | null;
}

/** A request that a new subsystem replace the one with a given boot epoch. */
export interface ReadmissionRequest {
  readonly replica: ReplicaId;
  readonly predecessor: number;
  readonly epoch: number;
  /** Whether the edge found what the subsystem says of itself to be in order. */
  readonly valid: boolean;
  /** The keys that have really signed this very replacement; absent if the request carries no approvals. */
  readonly approvers?: readonly Digest[] | undefined;
}

export interface MembershipsOptions {
  readonly n: number;
  /** By replica: the key that may request the readmission of its subsystem. */
  readonly hostKeys: readonly Digest[];
  /** Boot epoch of the newest subsystem that the replica has really had. */
  readonly newest: (replica: ReplicaId) => number;
  /** By replica: the boot epoch that the description of a later epoch of the cluster names. */
  readonly first?: readonly number[] | undefined;
  /** Present if the signers are external. */
  readonly administrators?: Administrators | undefined;
}

/**
 * Which trusted subsystem speaks for a replica in which views, by what the one log says, restated from
 * hybster.md 10.1.
 */
export class Memberships {
  /** Readmissions executed. */
  configuration = 0;
  /** Readmissions in the log that lacked nothing but approvals. */
  unapproved = 0;
  readonly #options: MembershipsOptions;
  readonly #identities: Identity[][];
  readonly #changed: (() => void)[] = [];

  constructor(options: MembershipsOptions) {
    this.#options = options;
    this.#identities = Array.from({ length: options.n }, (_, replica) => [
      { epoch: options.first?.[replica] ?? FIRST_EPOCH, configuration: 0, seq: null },
    ]);
  }

  /** The memberships of a cluster without readmissions. */
  static fixed(n: number): Memberships {
    return new Memberships({ n, hostKeys: [], newest: () => FIRST_EPOCH });
  }

  /** Calls after each readmission. */
  onChange(call: () => void): void {
    this.#changed.push(call);
  }

  /** The boot epoch of the replica's last admitted subsystem. */
  bootEpochOf(replica: ReplicaId): number {
    return this.#identities[replica]?.at(-1)?.epoch ?? FIRST_EPOCH;
  }

  /** Whose host key it is; null if it is none. */
  hostOf(key: Digest): ReplicaId | null {
    const index = this.#options.hostKeys.indexOf(key);
    return index < 0 ? null : index;
  }

  /**
   * Whether the request is a readmission. Without external signers, a request with approvals is an ordinary
   * command.
   */
  recognizes({ approvers }: ReadmissionRequest): boolean {
    return approvers === undefined || this.#options.administrators !== undefined;
  }

  /**
   * Number of the configuration whose view it is: views of each are as many as fit into 32 bits, a multiple
   * of n.
   */
  configurationOf(view: View): number {
    const { n } = this.#options;
    return Math.floor(view / (2 ** 32 - (2 ** 32 % n)));
  }

  /**
   * Whether that subsystem speaks for the replica in the view. To be asked about configurations that the log
   * has come to.
   */
  speaks(replica: ReplicaId, epoch: number, view: View): boolean {
    const configuration = this.configurationOf(view);
    return (
      this.#identities[replica]?.findLast((each) => each.configuration <= configuration)?.epoch === epoch
    );
  }

  /** The log admits a subsystem, if everything is in order. Whether it did. `host` has signed the request. */
  execute(host: ReplicaId, request: ReadmissionRequest, seq: SequenceNumber): boolean {
    const identities = this.#identities[host];
    const present = identities?.at(-1);
    if (identities === undefined || present === undefined || !isInOrder(host, request, identities))
      return false;
    const admissions = identities.length - 1;
    if (present.seq !== null && seq < present.seq + BACK_OFF * 2 ** (admissions - 1)) return false;
    if (!this.#isApproved(request)) {
      this.unapproved += 1;
      return false;
    }
    demand(
      request.epoch <= this.#options.newest(host),
      "S3 certificate soundness",
      () => `a subsystem of replica ${host} is admitted that it never had: epoch ${request.epoch}`,
    );
    this.configuration += 1;
    identities.push({ epoch: request.epoch, configuration: this.configuration, seq });
    for (const call of this.#changed) call();
    return true;
  }

  #isApproved({ approvers = [] }: ReadmissionRequest): boolean {
    const { keys = [], threshold = 0 } = this.#options.administrators ?? {};
    return keys.filter((key) => approvers.includes(key)).length >= threshold;
  }
}

function isInOrder(host: ReplicaId, request: ReadmissionRequest, identities: readonly Identity[]): boolean {
  const isNew = identities.every(({ epoch }) => epoch !== request.epoch);
  return (
    request.valid && request.replica === host && request.predecessor === identities.at(-1)?.epoch && isNew
  );
}
