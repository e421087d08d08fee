import type { ListenAddresses } from "../configuration/replica-settings.ts";
import type { RunningReplica } from "../host/running-replica.ts";

/** A replica that serves, its gateway included. */
export interface Serving {
  readonly addresses: ListenAddresses;
  /** Set if the replica has started only to report that it disagrees with its peers. */
  readonly disagrees?: true;
  /** Stops cleanly. */
  stop(): Promise<void>;
  /** As {@link RunningReplica.failed}. */
  readonly failed: Promise<Error>;
  readonly ended?: RunningReplica["ended"];
}
