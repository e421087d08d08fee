import { leaderAt } from "@destiny/core/agreement/leaders";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Parameters } from "@destiny/core/parameters";

/** Overrides for the default division of the log into windows and turns. */
export interface TurnOptions {
  /** Minimum number of slots per replica between the watermarks. */
  readonly slotsEach?: number;
  /** Whether buckets of clients rotate among the leaders. */
  readonly rotates?: boolean;
}

/**
 * Default for `slotsEach`, limited by the number of slots that a view change of the largest cluster can
 * report.
 */
const SLOTS_EACH = 2;
/** Minimum length of a turn, both in checkpoint periods and in slots per replica. */
const TURN_LENGTH = 4;

/** A turn is a run of slots in which each bucket of clients keeps its leader. Turns count from 0. */
export type Turn = number;

/** Divides the log into windows, checkpoint periods and turns (mirbft.md 3 and 7). */
export class Turns {
  /** Slots between the watermarks. */
  readonly window: number;
  /** Slots after which a checkpoint is due. */
  readonly checkpointPeriod: number;
  /** Number of slots in a turn. */
  readonly length: number;

  constructor(
    n: number,
    parameters: Pick<Parameters, "orderWindow" | "checkpointPeriod">,
    { slotsEach = SLOTS_EACH, rotates = true }: TurnOptions = {},
  ) {
    this.window = Math.max(parameters.orderWindow, slotsEach * n);
    // A leader that has used its last slot in the window must get another one at the next checkpoint.
    const room = Math.max(1, proposalWindowOf(this.window) - n);
    this.checkpointPeriod = Math.min(parameters.checkpointPeriod, room);
    this.length = rotates ? TURN_LENGTH * Math.max(this.checkpointPeriod, n) : Number.POSITIVE_INFINITY;
  }

  /** The turn to which a slot belongs. */
  of(seq: SequenceNumber): Turn {
    return Math.floor((seq - 1) / this.length);
  }

  /** The last slot of a turn. */
  lastOf(turn: Turn): SequenceNumber {
    return (turn + 1) * this.length;
  }
}

/**
 * The leader that proposes a client's commands in a turn. Each turn moves every bucket of clients to the next
 * leader.
 */
export function ownerOf(client: Digest, turn: Turn, leaders: readonly ReplicaId[]): ReplicaId {
  return leaderAt(leaders, bucketOf(client) + turn + 1);
}

/**
 * The client's bucket, one of 65,536. The same bytes select the replica that the client contacts first,
 * so in turn 0 the client reaches its leader directly if all replicas lead.
 */
function bucketOf(client: Digest): number {
  return client.charCodeAt(client.length - 3) * 256 + client.charCodeAt(client.length - 2);
}
