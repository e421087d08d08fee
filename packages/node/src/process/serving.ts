import type { RunningReplica } from "../host/running-replica.ts";
import type { NodeAddresses } from "../observability/status-report.ts";

/** A replica that serves, its gateway included. */
export interface Serving {
  readonly addresses: NodeAddresses;
  /** Set if the replica has started only to report that it disagrees with its peers. */
  readonly disagrees?: true;
  /** Stops cleanly. */
  stop(): Promise<void>;
  /** As {@link RunningReplica.failed}. */
  readonly failed: Promise<Error>;
  readonly ended?: RunningReplica["ended"];
}
