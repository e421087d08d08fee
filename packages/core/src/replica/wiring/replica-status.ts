import type { Configuration } from "../../kernel/configurations.ts";
import type { Digest, SequenceNumber } from "../../kernel/ids.ts";
import type { InstanceStatus } from "../../ordering/orderer.ts";
import type { CollectionProgress } from "../../service/interface/background-work.ts";
import type { CacheUsage } from "../../state-tree/hot-nodes.ts";
import type { MoveProgress } from "../../state-tree/move.ts";
import { toHex } from "../../wire/hex.ts";
import type { TransferProgress } from "../checkpoints/transfer/state-transfer.ts";
import type { TimeStatus } from "../clock/clock-reader.ts";
import type { EpochStatus } from "../epochs/epochs.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { PeerProgress } from "../peers/status-exchange.ts";
import type { WatcherCount } from "../reads/live/watcher-counts.ts";
import type { KeyUsage } from "../state/idempotency/key-table.ts";
import type { QuotaStatus } from "../state/quota/quota-status.ts";
import type { StateSizes } from "../state/quota/state-sizes.ts";
import type { UserTable } from "../state/users/user-table.ts";
import { type BackgroundStatus, backgroundStatusOf } from "./background-status.ts";

/** A replica's state, for operators and metrics. */
export interface ReplicaStatus {
  readonly executed: SequenceNumber;
  /** Commands executed since the start. */
  readonly commands: number;
  readonly stable: SequenceNumber;
  /** Newest checkpoint taken here: its slot and the digest of the replicated state after it. */
  readonly checkpoint: { readonly seq: SequenceNumber; readonly root: Digest | null };
  /** Absent at a machine that only fetches the state. */
  readonly cache?: CacheUsage;
  readonly clients: number;
  readonly queuedBytes: number;
  /** Slots by which the most advanced peer claims to be ahead; null while too few peers have answered. */
  readonly lag: number | null;
  /** Whether a quorum confirms that the state is up to date. */
  readonly isCurrent: boolean;
  /** The progress that each peer last reported. Peers that have not reported are omitted. */
  readonly peers: readonly PeerProgress[];
  /** The state that is being fetched from peers; null if none is. */
  readonly transfer: TransferProgress | null;
  /** Number of state transfers completed since the start. */
  readonly transfers: number;
  /** The current configuration, which is the number of executed readmissions (hybster.md 10.1). */
  readonly configuration: Configuration;
  /**
   * The first configuration that contains this replica's trusted subsystem; null until the subsystem is
   * admitted.
   */
  readonly admittedWith: Configuration | null;
  readonly time: TimeStatus;
  /** Absent at a machine that only fetches the state, as are `quota` and `issuers`. */
  readonly idempotency?: KeyUsage;
  /**
   * The collections whose conversions or indexes are unfinished; undefined for a service without collections.
   */
  readonly conversions?: readonly CollectionProgress[] | undefined;
  /** Absent at a machine that only fetches the state. */
  readonly background?: BackgroundStatus | undefined;
  /** Present while the data moves into the form of a raised feature level. */
  readonly move?: MoveProgress | undefined;
  readonly quota?: QuotaStatus | undefined;
  /** Whether an unfinished import has closed the store. */
  readonly importing?: boolean;
  readonly issuers?: readonly IssuerUsage[] | undefined;
  readonly epoch: EpochStatus;
  readonly instances: readonly InstanceStatus[];
  /** The functions that live queries call. Absent at a machine that only fetches the state. */
  readonly watched?: readonly WatcherCount[];
}

/** An organisation that has an issuer. */
export interface IssuerUsage {
  readonly organisation: string;
  /** The issuing key in force, in hex. */
  readonly key: string;
  /** The registered keys that have not ended. */
  readonly keys: number;
  readonly revokedUsers: number;
}

/** The members of a status that describe the replicated state. */
export function statusOfState(
  state: ExecutionState,
): Pick<
  ReplicaStatus,
  | "commands"
  | "clients"
  | "configuration"
  | "admittedWith"
  | "conversions"
  | "background"
  | "move"
  | "idempotency"
  | "quota"
  | "importing"
  | "issuers"
> {
  const { executed, ownSince } = state.members;
  return {
    commands: state.executor.commands,
    clients: state.clients.size,
    idempotency: state.keys.usage,
    configuration: executed,
    admittedWith: Number.isFinite(ownSince) ? ownSince : null,
    quota: state.quota.status,
    importing: state.traits.isImporting?.() === true,
    issuers: issuerUsageOf(state.users),
    conversions: state.background()?.progress(),
    background: backgroundStatusOf(state),
    move: moveProgressOf(state.quota.sizes),
  };
}

/** The store's index follows the tree's entries, and its size is not known. */
function moveProgressOf(sizes: StateSizes): MoveProgress | undefined {
  if (sizes.move !== undefined) return sizes.move.progress;
  return sizes.oldRecords() === null ? undefined : { movedBytes: sizes.serviceBytes, remainingBytes: 0 };
}

function issuerUsageOf(users: UserTable): IssuerUsage[] {
  return users.organisations.all().flatMap(({ id, name, keys, revokedUsers }) => {
    const key = keys.at(-1);
    if (key === undefined) return [];
    return { organisation: name, key: toHex(key), keys: users.keys.validCountOf(id), revokedUsers };
  });
}
