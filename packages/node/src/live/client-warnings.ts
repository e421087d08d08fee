import type { StatusReport } from "../observability/status-report.ts";
import { ownMemberOf } from "./epoch-of-status.ts";
import { formatReplicaNames } from "./wording.ts";

/** A sentence about the connected clients that do not prove their keys, if there are any. */
export function clientWarningsOf(statuses: readonly StatusReport[]): string[] {
  const members = statuses.filter(({ oldClients = 0 }) => oldClients > 0).map(ownMemberOf);
  if (members.length === 0) return [];
  return [
    `Clients of version 0.5.0 or older are connected to ${formatReplicaNames(members).toLowerCase()}, and do not prove their keys. The log there names the keys. Upgrade these clients, then set "refuseOldClients": true in each replica.json.`,
  ];
}
