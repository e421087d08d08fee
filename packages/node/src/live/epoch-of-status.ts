import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { StatusReport } from "../observability/status-report.ts";

/** The number of a replica's epoch. Versions without epochs are in epoch 0. */
export function epochNumberOf({ epoch }: Pick<StatusReport, "epoch">): number {
  return epoch?.number ?? 0;
}

/** The number by which operators know the member at a position of the replica's epoch. */
export function memberAt({ epoch }: Pick<StatusReport, "epoch">, position: ReplicaId): number {
  return epoch?.members[position] ?? position;
}

/** The number by which operators know the replica. */
export function ownMemberOf({ member, replica }: Pick<StatusReport, "member" | "replica">): number {
  return member ?? replica;
}

/** Whether the machine joins or leaves, and so has no position in its epoch. */
export function isGuest({ role }: Pick<StatusReport, "role">): boolean {
  return role === "joining" || role === "leaving";
}
