import { NEWEST_FEATURE_LEVEL } from "./kernel/features.ts";
import type { Micros, SequenceNumber } from "./kernel/ids.ts";
import { invariant } from "./kernel/invariant.ts";

/**
 * The settings of a cluster. They must be equal at all replicas, because some of them determine which values
 * are valid.
 */
export interface Parameters {
  /** Window of a D-instance, in slots: `W_D` of dqbft.md 11. A replica accepts at most 512. */
  readonly disseminationWindow: number;
  /** Window of the O-instance or of a single instance, in slots: `W_O`. A replica accepts at most 512. */
  readonly orderWindow: number;
  /** Checkpoint period, in slots of the global order: `K`. At most half of `orderWindow`. */
  readonly checkpointPeriod: number;
  /** Entries in one O-value: `B_O`. */
  readonly orderEntriesMax: number;
  /**
   * References to one D-instance in one O-value: `b`. Bounds what one slot may execute (dqbft.md H21). At most
   * half of `disseminationWindow`, plus one.
   */
  readonly referencesPerInstanceMax: number;
  /** Assignments that a correct O-primary puts into one O-value: `a`. */
  readonly assignmentsMax: number;
  /**
   * Maximum number of slots of one D-instance that a correct O-primary lets be ordered before they are
   * disseminated at the O-primary: `qOpt`.
   */
  readonly optimisticMax: number;
  /** Whether the O-primary orders on headers, or waits until dissemination is proven (DQBFT 3.2.1). */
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
   * How long each stage of another replica's work may take before it is suspected: `T_D`, `T_C`, `T_O`, `T_OC` and `T_fill` of
   * dqbft.md 8. Doubles with every view change of the instance.
   */
  readonly suspicionDelay: Micros;
  /** Time that a view change may take before the next view is tried. Doubles when a view change fails. */
  readonly viewChangeDelay: Micros;
  /** How long the O-primary may still use headers of a view that we know has ended: `grace`. */
  readonly graceDelay: Micros;
  /** Slots of probation after a first view change: `P0`. */
  readonly probationSlots: number;
  /** Maximum number of times that the length of probation doubles. */
  readonly probationCap: number;
  /** Least time between two reinstatements of one replica: `R0`. Doubles. */
  readonly reinstatementDelay: Micros;
  /** Maximum number of pending requests, and of cached replies, per client at a replica. */
  readonly pipeline: number;
  /** Bytes of requests that may wait at a replica. */
  readonly intakeBytesMax: number;
  /** Capacity of the client table in a cluster that accepts any client. */
  readonly clientsMax: number;
  /** Replicas beside the faulty ones that may be slow without ending the fast path, where there is one: `c` of sbft.md 1. */
  readonly slowReplicas: number;
  /**
   * First slot of the global order whose checkpoint uses the state tree, where the cost of a checkpoint
   * depends only on the changes. If absent, as in clusters created without the tree, no checkpoint uses it until `destiny upgrade`.
   */
  readonly treeFrom?: SequenceNumber | undefined;
  /** Number of the newest events that are kept; 5,000,000 if absent. Up to an eighth more are stored. */
  readonly eventsKept?: number | undefined;
  /** Size of the newest events that are kept; 1 GiB if absent. Up to an eighth more is stored. */
  readonly eventBytesKept?: number | undefined;
  /** How far apart the f + 1 clock readings may be that give an agreed time; 1 s if absent. The time is at most so far behind. */
  readonly clockTolerance?: Micros | undefined;
  /** The feature level, which says which changes to results, digests and messages apply. Versions before 0.3.0 wrote no level. */
  readonly featureLevel?: number | undefined;
  /**
   * How clients are answered: by one reply with a proof, or by f + 1 equal replies. New clusters get `proven`. If absent, clients are
   * answered as in the protocol's paper.
   */
  readonly replies?: "proven" | "plain" | undefined;
}

/** How a cluster with this protocol and these parameters answers its clients. */
export function repliesOf(
  protocol: { readonly replies: "proven" | "plain" },
  parameters: Pick<Parameters, "replies">,
): "proven" | "plain" {
  return parameters.replies ?? protocol.replies;
}

/** The retention of events where the parameters name none: about six days at ten events of 200 bytes a second. State digests depend on it. */
export const DEFAULT_RETENTION = { eventsKept: 5_000_000, eventBytesKept: 1_073_741_824 } as const;

/** The tolerance for clock readings where the parameters name none. Results depend on it. */
export const CLOCK_TOLERANCE: Micros = 1_000_000;

/** Memory that the windows of all instances may fill, if every slot held a batch of the usual size: 512 MiB. */
const WINDOW_BYTES_MAX = 536_870_912;
/** Number of recent values of each counter for which a trusted subsystem can issue a certificate again. */
const REISSUED_MAX = 512;
/** Items of evidence that fit into one proposal. */
const ENTRIES_MAX = 1024;
const WINDOW_MIN = 16;
const WINDOW_MAX = 256;
const BATCH_BYTES = 524_288;

/** Defaults for a cluster of `n` on a local network; `overrides` win. */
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

/** The constraints of dqbft.md 5 and 11. */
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
