import type { Micros, SequenceNumber } from "./kernel/ids.ts";
import { invariant } from "./kernel/invariant.ts";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "./kernel/rules.ts";

/** The kinds of stored bytes that the parameter `retention` limits. */
export const RETAINED_KINDS = ["compacted", "events", "replies", "idempotency", "log", "audit"] as const;

/** A size for each kind of stored bytes that does not have its default. */
export type Retentions = { readonly [Kind in (typeof RETAINED_KINDS)[number]]?: number | undefined } & {
  /** The events up to this number are erased. */
  readonly eventsAfter?: number | undefined;
};

/**
 * The settings of a cluster. They must be equal at all replicas, because some of them determine which values
 * are valid.
 */
export interface Parameters {
  /**
   * Window of a dissemination instance (D-instance), in slots: `W_D` of dqbft.md 11. A replica accepts at
   * most 512.
   */
  readonly disseminationWindow: number;
  /**
   * Window of the ordering instance (O-instance) or of a single instance, in slots: `W_O`. A replica accepts
   * at most 512.
   */
  readonly orderWindow: number;
  /** Checkpoint period, in slots of the global order: `K`. At most half of `orderWindow`. */
  readonly checkpointPeriod: number;
  /**
   * A checkpoint comes before the end of the period once batches of this total size have executed since the
   * last checkpoint. A command counts as at least 512 bytes, and a background step as 4 MiB. A
   * checkpoint also comes after a sixteenth as many [units of work](limits.md#work).
   * Both limits count once for each 128 MiB of state, at least once and at most eight times. At feature
   * level 9 only the bytes do, and at most four times. If absent, only slots count.
   */
  readonly checkpointBytes?: number | undefined;
  /** The maximum number of entries in one value of the O-instance (`B_O` of dqbft.md). */
  readonly orderEntriesMax: number;
  /**
   * The maximum number of references to one D-instance in one value of the O-instance (`b` of dqbft.md H21).
   * It bounds the work of executing one slot. At most half of `disseminationWindow`, plus one.
   */
  readonly referencesPerInstanceMax: number;
  /**
   * The maximum number of client reassignments that a correct O-primary puts into one value (`a` of
   * dqbft.md).
   */
  readonly assignmentsMax: number;
  /**
   * The maximum number of slots of one D-instance that a correct O-primary orders before it knows that they
   * are committed in that D-instance (`qOpt` of dqbft.md).
   */
  readonly optimisticMax: number;
  /** Whether the O-primary orders a batch when it is proposed, or only when it is committed (DQBFT 3.2.1). */
  readonly ordering: "optimistic" | "pessimistic";
  /** Maximum time for which the O-primary collects references while earlier proposals are in flight. */
  readonly orderBatchDelay: Micros;
  /** Maximum time for which a coordinator collects requests while one of its batches is in flight. */
  readonly batchDelay: Micros;
  /** Size at which a batch is full. The request that crosses this size is still included. */
  readonly batchBytes: number;
  /** Time to wait for a missing message before requesting it again: `delta` of linear-hybster.md 7. */
  readonly pullDelay: Micros;
  /** Interval between the Status messages that report a replica's progress to its peers: `Ts`. */
  readonly statusPeriod: Micros;
  /**
   * How long each stage of another replica's work may take before that replica is suspected (`T_D`, `T_C`,
   * `T_O`, `T_OC` and `T_fill` of dqbft.md 8). The delay doubles with every view change of the instance.
   */
  readonly suspicionDelay: Micros;
  /** Time that a view change may take before the next view is tried. Doubles when a view change fails. */
  readonly viewChangeDelay: Micros;
  /**
   * How long the O-primary may still refer to proposals of a D-instance's view after this replica knows that
   * the view has ended (`grace` of dqbft.md).
   */
  readonly graceDelay: Micros;
  /**
   * After a D-instance's first view change, this many slots are ordered only when committed (`P0` of
   * dqbft.md).
   */
  readonly probationSlots: number;
  /** Maximum number of times that the length of probation doubles. */
  readonly probationCap: number;
  /**
   * The minimum time between two returns of a D-instance to its home replica (`R0` of dqbft.md). It doubles
   * each time.
   */
  readonly reinstatementDelay: Micros;
  /** Maximum number of pending requests, and of cached replies, per client at a replica. */
  readonly pipeline: number;
  /** The maximum total size of the client requests that wait at a replica. */
  readonly intakeBytesMax: number;
  /** Capacity of the client table in a cluster that accepts any client. */
  readonly clientsMax: number;
  /**
   * For protocols with a fast path: how many replicas may be slow without ending that path (`c` of sbft.md
   * 1).
   */
  readonly slowReplicas: number;
  /** The first slot whose state is a tree. It must be 0; only descriptions of past epochs have other values. */
  readonly treeFrom?: SequenceNumber | undefined;
  /** Number of the newest events that are kept; 5,000,000 if absent. Up to an eighth more are stored. */
  readonly eventsKept?: number | undefined;
  /** Size of the newest events that are kept; 1 GiB if absent. Up to an eighth more is stored. */
  readonly eventBytesKept?: number | undefined;
  /**
   * The size beyond which no command may grow the service's state; unlimited if absent. Its last part is a
   * [reserve](../performance.md#the-quota-and-its-reserve), which no client or organisation can take alone.
   */
  readonly quotaBytes?: number | undefined;
  /**
   * The size above which the store compacts etcd's revisions. If absent: 1 GiB, and at most half of the room
   * that the data leave in the quota and on the disks.
   */
  readonly historyBytesKept?: number | undefined;
  /**
   * The most bytes that are kept of `events` (in place of `eventBytesKept`), `compacted` history, `replies`,
   * `idempotency` records, the `log` for peers and the `audit` log.
   */
  readonly retention?: Retentions | undefined;
  /**
   * The share of each identity that `shares` does not name: the most that it may have added to the
   * entries that exist. Unlimited if absent.
   */
  readonly shareBytes?: number | undefined;
  /** The shares of single identities in bytes, by their ids. */
  readonly shares?: Readonly<Record<string, number>> | undefined;
  /**
   * The maximum distance between the f + 1 clock readings that give an agreed time; 1 s if absent. The agreed
   * time lags by at most this much behind the signing of a call.
   */
  readonly clockTolerance?: Micros | undefined;
  /**
   * The feature level, which says which changes to results, digests and messages apply. It is 1 if absent.
   */
  readonly featureLevel?: number | undefined;
  /** The feature level at which the version of a user's service came into force. */
  readonly versionLevel?: number | undefined;
  /** Occurs in stored descriptions of epochs, and has no effect. */
  readonly serviceLevel?: number | undefined;
  /** Occurs in stored descriptions of epochs, and has no effect. */
  readonly realmLevel?: number | undefined;
  /** Occurs in stored descriptions of epochs, and has no effect. */
  readonly repeatsInitial?: boolean | undefined;
  /**
   * Whether a version that is edited in place shares its globals with the versions that it contains. Only a
   * migrated cluster has it, until its next raise.
   */
  readonly sharedGlobals?: boolean | undefined;
  /**
   * The feature level at which the service's version came into force, if that level counted no sizes. Its calls then
   * have more room for work that grows with a value. Only a migrated cluster has it, until its next raise.
   */
  readonly limitsLevel?: number | undefined;
  /** Occurs in stored descriptions of epochs. An epoch that has it runs only after `destiny migrate`. */
  readonly storageLevel?: number | undefined;
  /**
   * Whether accesses to collections count as no work. Founding and upgrades set it for a version that runs
   * outside its realm, where a cache lets each replica skip other accesses.
   */
  readonly uncountedCollections?: boolean | undefined;
  /**
   * How clients are answered: by one reply with a proof, or by f + 1 equal replies. New clusters get
   * `proven`. If absent, clients are answered as in the protocol's paper.
   */
  readonly replies?: "proven" | "plain" | undefined;
}

/**
 * The feature level at which an epoch's version of the service came into force. An epoch below level 10 has no
 * record, and its version counts as one of level 9.
 */
export function versionLevelOf({
  featureLevel = 1,
  versionLevel,
}: Partial<Pick<Parameters, "featureLevel" | "versionLevel">>): number {
  return versionLevel ?? Math.max(featureLevel, UNRECORDED_VERSION_LEVEL);
}

/** The last feature level whose epochs have no `versionLevel`. */
export const UNRECORDED_VERSION_LEVEL = 9;

/** The style of replies in a cluster with this protocol and these parameters. */
export function repliesOf(
  protocol: { readonly replies: "proven" | "plain" },
  parameters: Pick<Parameters, "replies">,
): "proven" | "plain" {
  return parameters.replies ?? protocol.replies;
}

/**
 * The default retention of events: about six days at ten events of 200 bytes per second. State digests depend
 * on these values, so they must not change.
 */
export const DEFAULT_RETENTION = { eventsKept: 5_000_000, eventBytesKept: 1_073_741_824 } as const;

/** The quota of a new cluster: 64 GiB. */
export const DEFAULT_QUOTA_BYTES = 68_719_476_736;

/** The default of `clockTolerance`. Results depend on this value, so it must not change. */
export const CLOCK_TOLERANCE: Micros = 1_000_000;

/**
 * Memory that the windows of all instances may fill, if every slot held a batch of the usual size: 512 MiB.
 */
const WINDOW_BYTES_MAX = 536_870_912;
/** Number of recent values of each counter for which a trusted subsystem can issue a certificate again. */
const REISSUED_MAX = 512;
/**
 * The upper bound of `orderEntriesMax`: each entry needs an item of evidence, and a proposal holds no more
 * items.
 */
const ENTRIES_MAX = 1024;
const WINDOW_MIN = 16;
const WINDOW_MAX = 256;
const BATCH_BYTES = 524_288;

/**
 * Larger clusters keep the short checkpoint period, because a view change signs every slot since the last
 * stable checkpoint again.
 */
const LONG_PERIOD_REPLICAS_MAX = 7;
/**
 * The default of `checkpointBytes`, 32 MiB, is what the short checkpoint period holds if each slot is one
 * full batch.
 */
const CHECKPOINT_BYTES = 33_554_432;

/**
 * The parameters of a new cluster of `n` real replicas; `chosen` win. A small cluster gets the longest
 * checkpoint period that trusted subsystems allow, and earlier checkpoints under load, unless `chosen` has a
 * window or a period. A chosen `quotaBytes` that is undefined means no quota.
 */
export function newClusterParameters(n: number, chosen: Partial<Parameters> = {}): Parameters {
  const { quotaBytes, ...others } = {
    quotaBytes: defaultQuotaOf(chosen),
    ...defaultParameters(n),
    ...chosen,
  };
  const parameters = { ...others, ...(quotaBytes !== undefined && { quotaBytes }) };
  const hasOwnSizes =
    (chosen.checkpointPeriod ?? chosen.orderWindow ?? chosen.disseminationWindow) !== undefined;
  if (hasOwnSizes || n > LONG_PERIOD_REPLICAS_MAX) return parameters;
  return {
    ...parameters,
    disseminationWindow: 2 * parameters.disseminationWindow,
    orderWindow: REISSUED_MAX,
    checkpointPeriod: REISSUED_MAX / 2,
    checkpointBytes: chosen.checkpointBytes ?? CHECKPOINT_BYTES,
  };
}

function defaultQuotaOf({ featureLevel = NEWEST_FEATURE_LEVEL }: Partial<Parameters>): number | undefined {
  return rulesOf({ featureLevel }).reserves ? DEFAULT_QUOTA_BYTES : undefined;
}

/** Defaults for a cluster of `n` on a local network, as simulations use them; `overrides` win. */
export function defaultParameters(n: number, overrides: Partial<Parameters> = {}): Parameters {
  const affordable = Math.floor(WINDOW_BYTES_MAX / (n * BATCH_BYTES));
  const parameters: Parameters = {
    disseminationWindow: Math.max(WINDOW_MIN, Math.min(WINDOW_MAX, affordable)),
    orderWindow: WINDOW_MAX,
    checkpointPeriod: 64,
    orderEntriesMax: 64,
    referencesPerInstanceMax: 8,
    assignmentsMax: 16,
    optimisticMax: 16,
    ordering: "optimistic",
    orderBatchDelay: 5_000,
    batchDelay: 10_000,
    batchBytes: BATCH_BYTES,
    pullDelay: 200_000,
    statusPeriod: 1_000_000,
    suspicionDelay: 2_000_000,
    viewChangeDelay: 2_000_000,
    graceDelay: 500_000,
    probationSlots: 16,
    probationCap: 10,
    reinstatementDelay: 5_000_000,
    pipeline: 16,
    intakeBytesMax: 67_108_864,
    clientsMax: 100_000,
    slowReplicas: 0,
    treeFrom: 0,
    featureLevel: NEWEST_FEATURE_LEVEL,
    ...overrides,
  };
  checkParameters(parameters);
  return parameters;
}

/** Asserts the constraints between the parameters that dqbft.md 5 and 11 state. */
export function checkParameters(parameters: Parameters): void {
  const { disseminationWindow, orderWindow, checkpointPeriod, orderEntriesMax, referencesPerInstanceMax } =
    parameters;
  invariant(
    referencesPerInstanceMax >= 1 && referencesPerInstanceMax <= disseminationWindow / 2 + 1,
    "1 <= b <= W_D/2 + 1 (dqbft.md H21)",
  );
  invariant(
    Math.max(orderWindow, disseminationWindow) <= REISSUED_MAX,
    "windows of at most 512 slots: a trusted subsystem issues no older certificate again after a restart",
  );
  invariant(orderEntriesMax <= ENTRIES_MAX, "B_O of at most 1024: a proposal carries no more evidence");
  invariant(checkpointPeriod >= 1 && checkpointPeriod <= orderWindow / 2, "1 <= K <= W_O/2 (dqbft.md 5)");
}

/** Whether replicas may rely on the service's realm. Outside it, queries share modules' variables with commands. */
export function reliesOnRealm(parameters: Partial<Parameters> = {}): boolean {
  return parameters.uncountedCollections !== true;
}
