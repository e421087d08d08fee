import { memberAt } from "@destiny/node/live/epoch-of-status";
import { limitRemarksOf, linkTexts, uplinkOf } from "@destiny/node/live/link-view";
import type { LinkReport } from "@destiny/node/observability/link-report";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { formatTable } from "../output/print.ts";

/** The table of links, and what limits the throughput. Empty if no replica measures its links. */
export function linkTable(statuses: readonly StatusReport[], showsPairs: boolean): string {
  const rows = statuses
    .filter(({ limit }) => limit !== undefined)
    .sort((one, other) => one.member - other.member)
    .flatMap((status) => {
      const row = (to: number | "all", link: LinkReport | null, isUp: boolean): string[] => [
        `from ${status.member} to ${to}`,
        ...(link === null ? [isUp ? "unknown" : "down", "-", "-"] : linkTexts(link)),
      ];
      if (!showsPairs)
        return [
          row(
            "all",
            uplinkOf(status),
            status.peers.some(({ linked }) => linked),
          ),
        ];
      return status.peers.map(({ replica, link = null, linked }) =>
        row(memberAt(status, replica), link, linked),
      );
    });
  if (rows.length === 0) return "";
  return [formatTable(["link", "round trip", "rate", "queue"], rows), ...limitRemarksOf(statuses)].join("\n");
}
