import type { Outbox } from "../effects/port.ts";
import type { Digest } from "../kernel/ids.ts";
import type { BatchObserver, OrderingProtocol } from "../ordering/orderer.ts";
import type { ExecutionStateOptions, StateHooks } from "./execution-state.ts";
import type { HistoryObserver } from "./history-observer.ts";
import type { MemoryOrigin } from "./memory-check.ts";
import type { ReadSource } from "./reads/read-source.ts";
import type { ClockOptions } from "./time/clock-reader.ts";

/** What a driver gives a replica. */
export interface ReplicaOptions extends Omit<ExecutionStateOptions, keyof StateHooks>, ClockOptions {
  readonly ordering: OrderingProtocol;
  /** The protocol's own style, which `parameters.replies` overrides. */
  readonly replies: ExecutionStateOptions["replies"];
  /**
   * Whether a client may lack the keys of proofs, because an upgrade has turned the cluster's plain replies into proven ones. Such a client
   * gets a plain reply from every replica, beside the proven one. The answer need not be equal at all replicas.
   */
  readonly needsPlainReplies?: ((client: Digest) => boolean) | undefined;
  readonly outbox: Outbox;
  readonly observer?: BatchObserver | undefined;
  /** Enables the check for a start from an old copy of the data; absent if that cannot happen. */
  readonly memory?: MemoryOrigin | undefined;
  /** Sources of certified reads beside the event log. */
  readonly readSources?: readonly ReadSource[] | undefined;
  readonly history?: HistoryObserver | undefined;
}
