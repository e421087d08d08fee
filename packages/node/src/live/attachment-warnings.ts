import type { StatusReport } from "../observability/status-report.ts";

/** A sentence for each replica that fetches attachments, and one for those that no replica has. */
export function attachmentWarningsOf(statuses: readonly StatusReport[]): string[] {
  const counted = (count: number): string => `${count} attachment${count === 1 ? "" : "s"}`;
  const warnings = statuses.flatMap((status) => {
    const { missing = 0, lost = 0 } = status.attachments ?? {};
    return missing > lost ? [`Replica ${status.member} has yet to fetch ${counted(missing - lost)}.`] : [];
  });
  const lost = Math.max(0, ...statuses.map(({ attachments }) => attachments?.lost ?? 0));
  if (lost > 0)
    warnings.push(
      `No replica has the bytes of ${counted(lost)}. See "Lost attachments" in docs/recovery.md.`,
    );
  return warnings;
}
