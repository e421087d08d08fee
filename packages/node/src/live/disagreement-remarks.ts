import type { DisagreementReport, StatusReport } from "../observability/status-report.ts";
import { ownMemberOf } from "./epoch-of-status.ts";
import { formatReplicaNames } from "./wording.ts";

/** What the operator of a replica that disagrees must do. */
export const DISAGREEMENT_REMEDY =
  "Stop that replica, run destiny roll-back on its folder, and start it with the same program as the others.";

/** Says where a replica differs, as a clause about "it". */
export function describeDifference({ kind, slot, members, call }: DisagreementReport): string {
  if (kind === "state")
    return `its state after slot ${slot} differs from the state that its peers have certified`;
  const what = call === null ? "a call" : `the call ${JSON.stringify(call)}`;
  return `its result of ${what} in slot ${slot} differs from that of ${formatReplicaNames(members).toLowerCase()}`;
}

/** Names each replica that has stopped because it disagrees, with the difference and the remedy. */
export function disagreementRemarksOf(statuses: readonly (StatusReport | null)[]): string[] {
  return statuses.flatMap((status) =>
    status?.disagreement
      ? `Replica ${ownMemberOf(status)} answers no calls, because ${describeDifference(status.disagreement)}. ${DISAGREEMENT_REMEDY}`
      : [],
  );
}
