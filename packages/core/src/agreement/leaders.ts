import type { ReplicaId, SequenceNumber } from "../kernel/ids.ts";

/** The leader that proposes in slot `seq`, when `leaders` take turns in one log. */
export function leaderAt(leaders: readonly ReplicaId[], seq: SequenceNumber): ReplicaId {
  return leaders[(seq - 1) % leaders.length] as ReplicaId;
}

/** The first slot after `after` in which `replica` proposes, or infinity if it is not a leader. */
export function nextTurn(
  leaders: readonly ReplicaId[],
  replica: ReplicaId,
  after: SequenceNumber,
): SequenceNumber {
  const place = leaders.indexOf(replica);
  if (place < 0) return Number.POSITIVE_INFINITY;
  const { length } = leaders;
  return after + 1 + ((((place - after) % length) + length) % length);
}
