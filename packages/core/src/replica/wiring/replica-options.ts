import type { Outbox } from "../../effects/port.ts";
import type { Digest } from "../../kernel/ids.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { BatchObserver, OrderingProtocol } from "../../ordering/orderer.ts";
import type { KeyAgreement } from "../../wire/clients/feed-keys.ts";
import type { HistoryObserver } from "../base/history-observer.ts";
import type { ReadCounts } from "../base/read-plan.ts";
import type { ReadSource } from "../base/read-source.ts";
import type { MemoryOrigin } from "../base/rollback-detection.ts";
import type { ClockOptions } from "../clock/clock-reader.ts";
import type { ExecutionStateOptions, StateHooks } from "../execution/execution-state.ts";
import type { ResultComparisonOptions } from "../replies/result-comparison.ts";

/** What a driver gives a replica. */
export interface ReplicaOptions extends Omit<ExecutionStateOptions, keyof StateHooks>, ClockOptions {
  readonly ordering: OrderingProtocol;
  /** The protocol's default style of replies. `parameters.replies` overrides it. */
  readonly replies: ExecutionStateOptions["replies"];
  /**
   * Whether a client also gets a plain reply from this replica as soon as its request has executed. That is
   * for a client that trusts this replica, so the function may return different values at different replicas.
   */
  readonly needsPlainReplies?: ((client: Digest) => boolean) | undefined;
  /**
   * The number of members that have left with the previous epoch. They have the ids from n on, and get no
   * state.
   */
  readonly leavers?: number | undefined;
  readonly outbox: Outbox;
  /** The driver's measurements of its links; absent if it makes none. */
  readonly links?: PeerLinks | undefined;
  readonly observer?: BatchObserver | undefined;
  /**
   * Enables the check for a start from an old copy of the data. Absent if the driver cannot start from such a
   * copy.
   */
  readonly memory?: MemoryOrigin | undefined;
  /**
   * A number below 2^48 that no earlier run of this member had. Without it, the replica takes no part in the
   * polls of linearizable reads.
   */
  readonly runId?: number | undefined;
  /** A key pair that no earlier run of this member had. Without it, watchers of live queries get only hints. */
  readonly keyAgreement?: KeyAgreement | undefined;
  /** Counts the reads for which clients ask this replica without a slot. */
  readonly readCounts?: ReadCounts | undefined;
  /** Without it, the replica compares only its checkpoints with its peers, and no results. */
  readonly lastCalls?: ResultComparisonOptions["lastCalls"] | undefined;
  /** Sources of certified reads in addition to the event log. */
  readonly readSources?: readonly ReadSource[] | undefined;
  readonly history?: HistoryObserver | undefined;
  /**
   * Whether execution goes on however many checkpoints are not stable, as in the authors' program of MirBFT.
   * Only simulations set it, equally at all replicas: memory and disk then have no bound.
   */
  readonly unboundedCheckpoints?: boolean | undefined;
}
