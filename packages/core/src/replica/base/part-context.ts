import type { Jobs } from "../../effects/jobs.ts";
import type { Outbox, Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { BatchObserver, OrderingProtocol } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import type { Callers } from "../../wire/clients/accounts.ts";
import type { Hash } from "../../wire/value.ts";
import type { HistoryObserver } from "./history-observer.ts";

/** What all parts of a replica share. It is the first argument of their constructors. */
export interface PartContext extends Callers {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hash: Hash;
  readonly parameters: Parameters;
  readonly ordering: OrderingProtocol;
  readonly outbox: Outbox;
  /** Asks the driver to send messages, set timers and write log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  /** The key under which each replica signs its own requests. */
  readonly hostKeys?: readonly Digest[] | undefined;
  /** The driver's measurements of its links; absent if it makes none. */
  readonly links?: PeerLinks | undefined;
  /** Tells whether a delay may be due to bytes in transit. Present if `links` is. */
  readonly transit?: Transit | undefined;
  /** Both observers take the slots of the ordering, which count from the epoch's start. */
  readonly observer?: BatchObserver | undefined;
  readonly history?: HistoryObserver | undefined;
}
