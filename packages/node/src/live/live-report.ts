import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { EpochReport } from "../observability/epoch-facts.ts";
import type { StatusReport } from "../observability/status-report.ts";

/**
 * The times at which one replica saw a batch reach each stage, in milliseconds since 1970 by that replica's
 * clock. Null for a stage that the replica did not observe.
 */
export interface BatchTimes {
  /** The batch's place in the global order: this slot, and `entry` within the slot. */
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** The member number of the replica that proposed the batch. */
  readonly coordinator: ReplicaId;
  readonly commands: number;
  readonly proposed: number | null;
  readonly disseminated: number | null;
  readonly ordered: number | null;
  readonly executed: number;
  /** Set only at the replica that collected the proof of the batch's results. */
  readonly proven: number | null;
}

/** What happened at one replica in one second. */
export interface Sample {
  /** Seconds since 1970. */
  readonly second: number;
  /** Last slot of the global order that was executed. */
  readonly executed: SequenceNumber;
  /** Commands executed in this second, by the position of the replica that coordinated them. */
  readonly commands: readonly number[];
  /**
   * From a batch's proposal here to the proof of its results: median and 99th percentile in milliseconds;
   * null without any.
   */
  readonly p50: number | null;
  readonly p99: number | null;
}

/** One replica as the live page shows it. */
export interface ReplicaLive {
  readonly status: StatusReport;
  /** One sample for each second of the last minutes, the oldest first. */
  readonly samples: readonly Sample[];
  /** The batches executed last, the newest first. */
  readonly batches: readonly BatchTimes[];
}

/** The process of a replica that `destiny up` runs. */
export interface ProcessReport {
  /** The member number. */
  readonly replica: ReplicaId;
  readonly state: "starting" | "running" | "frozen" | "stopped" | "killed" | "ended";
  /** When the process entered this state, in milliseconds since 1970. */
  readonly since: number;
}

/** A change in the state of a replica's process. */
export interface ProcessEvent extends ProcessReport {
  readonly state: Exclude<ProcessReport["state"], "starting">;
}

/** The demonstration load that `destiny up` generates while the page requests it. */
export interface TrafficReport {
  readonly on: boolean;
  readonly answered: number;
  /** Number of commands that got no answer within 30 seconds. */
  readonly failed: number;
}

/** A change of members that the page has asked for. */
export interface ChangeReport {
  /** The command that makes the same change. */
  readonly command: string;
  readonly state: "running" | "done" | "failed";
  /** What the change does, as lines. */
  readonly difference: readonly string[];
  /** How far the change is, or why it has failed. */
  readonly progress: readonly string[];
}

/** Information that only `destiny up` has, because it runs the replicas' processes. */
export interface LocalReport {
  readonly change: ChangeReport | null;
  readonly processes: readonly ProcessReport[];
  /** Events of the last minutes, the oldest first. */
  readonly events: readonly ProcessEvent[];
  readonly traffic: TrafficReport;
  /** Under `--wan`, the region of each replica, by its position. */
  readonly regions?: readonly string[] | undefined;
  /** Who makes the calls of the page's form, in words. */
  readonly caller: string;
}

/** The properties of a cluster that are constant within an epoch. */
export interface ClusterFacts
  extends Pick<StatusReport, "protocol" | "n" | "f" | "quorum" | "keyValue" | "epoch">,
    Pick<EpochReport, "survives" | "advice"> {}

/**
 * The response of `GET /live`. A gateway reports its own replica; `destiny up` reports all replicas that
 * answer.
 */
export interface LiveReport {
  /** The clock of the server, in milliseconds since 1970. */
  readonly at: number;
  readonly cluster: ClusterFacts;
  readonly replicas: readonly ReplicaLive[];
  /** Null unless the server runs the replicas. */
  readonly local: LocalReport | null;
}

/** When a command was sent or arrived at a gateway, and when its verified reply was available. */
export interface GatewayTimes {
  readonly entry: number;
  readonly received: number;
  readonly answered: number;
}

/** The response of `GET /batches/SEQ`: each replica's timings for one slot of the global order. */
export interface SlotReport {
  readonly replicas: readonly {
    /** The member number. */
    readonly replica: ReplicaId;
    readonly batches: readonly BatchTimes[];
    readonly commands: readonly GatewayTimes[];
  }[];
  /** Commands that the server has sent itself, by a client that verified the replies. */
  readonly clients: readonly GatewayTimes[];
}
