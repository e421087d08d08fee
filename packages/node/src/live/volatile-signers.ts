import type { StatusReport } from "../observability/status-report.ts";

/**
 * A warning about the signers that report tier T3, and so lose their keys with their power; null if there are
 * none.
 */
export function powerWarningOf(statuses: readonly StatusReport[], f: number): string | null {
  const members = statuses.filter(({ trust }) => trust === "T3").map(({ member }) => member);
  const last = members.sort((a, b) => a - b).pop();
  if (last === undefined) return null;
  const who =
    members.length === 0
      ? `The signer of replica ${last} reports`
      : `The signers of replicas ${members.join(", ")} and ${last} report`;
  const tooMany = f === 1 ? "1 such signer loses" : `${f} such signers lose`;
  return `${who} tier T3, with keys in memory only; a signer's word is no proof. If more than ${tooMany} power, the cluster stops for good.`;
}
