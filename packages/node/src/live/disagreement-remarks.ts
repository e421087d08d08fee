import type { DisagreementReport, StatusReport } from "../observability/status-report.ts";
import { formatReplicaNames } from "./wording.ts";

/** What the operator of a replica that disagrees must do. */
export const DISAGREEMENT_REMEDY =
  "Stop that replica, run destiny roll-back on its folder, and start it with the same program as the others.";

/** What the operators must do if too few replicas agree. */
export const NO_QUORUM_REMEDY: string =
  'Follow "No quorum after a disagreement" in docs/recovery.md: stop all replicas, correct the cause, ' +
  "run destiny roll-back for each, and start them.";

/** The members that have stopped because they disagree, if the others are fewer than a quorum. */
export function stoppedBeyondQuorum(statuses: readonly (StatusReport | null)[]): number[] {
  const stopped = statuses.flatMap((status) => (status?.disagreement ? status : []));
  return stopped.every(({ n, quorum }) => n - stopped.length < quorum)
    ? stopped.map(({ member }) => member)
    : [];
}

/** Says where a replica differs, as a clause about "it". */
export function describeDifference({ kind, slot, members, call }: DisagreementReport): string {
  if (kind === "state")
    return `its state after slot ${slot} differs from the state that its peers have certified`;
  const what = call === null ? "a call" : `the call ${JSON.stringify(call)}`;
  return `its result of ${what} in slot ${slot} differs from that of ${formatReplicaNames(members).toLowerCase()}`;
}

/** Names each replica that has stopped because it disagrees, with the remedy if the others can go on. */
export function disagreementRemarksOf(statuses: readonly (StatusReport | null)[]): string[] {
  const remedy = stoppedBeyondQuorum(statuses).length > 0 ? "" : ` ${DISAGREEMENT_REMEDY}`;
  return statuses.flatMap((status) =>
    status?.disagreement
      ? `Replica ${status.member} answers no calls, because ${describeDifference(status.disagreement)}.${remedy}`
      : [],
  );
}
