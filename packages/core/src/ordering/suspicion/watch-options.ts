import type { Agreement } from "../../agreement/agreement.ts";
import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { InstanceId, ReplicaId } from "../../kernel/ids.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { Duty, Key } from "./stopwatches.ts";

/** The part of an agreement instance that a watch uses. */
export type Watched = Pick<Agreement, "view" | "primary" | "active" | "decided" | "known" | "suspect">;

export interface WatchOptions {
  readonly instance: InstanceId;
  readonly agreement: Watched;
  /**
   * The number of slots that must be decided without a complaint before timeouts shrink again (`W_D` in
   * dqbft.md 11, or `K` for the ordering instance).
   */
  readonly period: number;
  /**
   * Called at half of the timeout, to send the primary data that it may lack. Must not call back into the
   * watch.
   */
  readonly help: (duty: Duty, key: Key) => void;
  /** The replicas that propose in the current view. Defaults to the primary. */
  readonly leaders?: () => readonly ReplicaId[];
  /** True if the instance's values never wait behind batches, so that busy links excuse no delay. */
  readonly isUrgent?: boolean;
  /**
   * True if an idle instance needs no primary. A closed connection then ends the view only if something is
   * awaited.
   */
  readonly mayRest?: boolean;
}

/** What all watches of an orderer share. */
export interface WatchContext {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  /** Replicas presumed down. */
  readonly unheard: ReadonlySet<ReplicaId>;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  /** The timeout of each duty, in ticks, before the multiplier is applied. */
  readonly ticks: (duty: Duty) => number;
  /** Arms the tick timer if any watch is busy. */
  readonly arm: () => void;
}
