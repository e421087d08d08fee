import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { StatusReport } from "../observability/status-report.ts";

/** The number of a replica's epoch. */
export function epochNumberOf({ epoch }: Pick<StatusReport, "epoch">): number {
  return epoch?.number ?? 0;
}

/** The number by which operators know the member at a position of the replica's epoch. */
export function memberAt({ epoch }: Pick<StatusReport, "epoch">, position: ReplicaId): number {
  return epoch?.members[position] ?? position;
}

/** Whether the machine joins or leaves, and so has no position in its epoch. */
export function isGuest({ role }: Pick<StatusReport, "role">): boolean {
  return role === "joining" || role === "leaving";
}
