import type { QuotaStatus } from "@destiny/core/replica/state/quota/quota-status";
import { PLAIN_REMEDY } from "@destiny/core/service/interface/plain-limit";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { isLow } from "../observability/disk-space.ts";
import type { StatusReport } from "../observability/status-report.ts";
import { formatReplicaNames } from "./wording.ts";

/** The part of a quota or a share from which operators are warned. */
const WARNED_RATIO = 0.8;
/** With less room than this, a large write is refused. */
const FULL_ROOM_BYTES = 1_048_576;

/** The size of the state and its limits, according to the replica that has executed the most. */
export function newestQuotaOf(statuses: readonly StatusReport[]): QuotaStatus | undefined {
  return statuses.toSorted((one, other) => other.executed - one.executed).find(({ quota }) => quota)?.quota;
}

function warningsOfSize({ bytes, quotaBytes, plain, reserve }: QuotaStatus): string[] {
  const percent = (used: number, limit: number): string => `${Math.floor((100 * used) / limit)}%`;
  const warnings: string[] = [];
  if (quotaBytes !== null && (bytes >= WARNED_RATIO * quotaBytes || reserve?.of === "quota")) {
    const refused = reserve?.of === "quota" ? "a client's or organisation's part of the rest" : "the quota";
    warnings.push(
      `The state takes ${percent(bytes, quotaBytes)} of its quota of ${formatBytes(quotaBytes)}, and writes that exceed ${refused} are refused. Delete data, or raise the quota with destiny quota.`,
    );
  }
  if (plain !== undefined && plain.bytes >= WARNED_RATIO * plain.limitBytes)
    warnings.push(
      `The plain state takes ${percent(plain.bytes, plain.limitBytes)} of its limit of ${formatBytes(plain.limitBytes)}, and writes that grow it are refused from about 90%. Delete data, or ${PLAIN_REMEDY}.`,
    );
  return warnings;
}

/** A sentence for the quota, the shares and the disks that are nearly full. */
export function quotaWarningsOf(statuses: readonly StatusReport[]): string[] {
  const newest = newestQuotaOf(statuses);
  const { diskRoomBytes = null, shares = [] } = newest ?? {};
  const warnings = newest === undefined ? [] : warningsOfSize(newest);
  if (statuses.some(({ quota }) => quota?.events?.isErasing)) warnings.push("Events are still being erased.");
  const full = shares.filter((each) => each.bytes >= WARNED_RATIO * each.shareBytes).length;
  if (full > 0)
    warnings.push(`${full === 1 ? "1 share is" : `${full} shares are`} nearly used up: see destiny quota.`);
  const low = statuses.filter(({ disk }) => disk && isLow(disk)).map(({ member }) => member);
  if (low.length > 0)
    warnings.push(
      `Disk space is low at ${formatReplicaNames(low).toLowerCase()}. Delete data, or enlarge the disks.`,
    );
  const inodes = statuses
    .filter(({ disk }) => disk?.freeInodes !== undefined && isLow(disk))
    .map(({ member }) => member);
  if (inodes.length > 0)
    warnings.push(
      `Few inodes are free at ${formatReplicaNames(inodes).toLowerCase()}: see df -i. Erase attachments, or delete other files.`,
    );
  if (diskRoomBytes !== null && diskRoomBytes < FULL_ROOM_BYTES)
    warnings.push(
      "The disks are nearly full, so writes that grow the state are refused. Reads and deletes work.",
    );
  return warnings;
}
