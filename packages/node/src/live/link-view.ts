import type { ReplicaId } from "@destiny/core/kernel/ids";
import { formatBytes } from "@destiny/system/files/format-bytes";
import type { LinkReport, ThroughputLimit } from "../observability/link-report.ts";
import type { StatusReport } from "../observability/status-report.ts";
import { memberAt } from "./epoch-of-status.ts";
import { formatMillis, formatRate, formatReplicaNames } from "./wording.ts";

/** A receiver is slow if a sender's queue for it is this much older than twice the sender's median queue. */
const SLOW_MILLIS = 1_000;

/**
 * The measured links of one replica as one: the sums of rates and queues, and the longest times. Null if none
 * is measured.
 */
export function uplinkOf({ peers }: StatusReport): LinkReport | null {
  const links = peers.flatMap(({ link }) => link ?? []);
  if (links.length === 0) return null;
  return links.reduce((all, link) => ({
    roundTripMillis: Math.max(all.roundTripMillis, link.roundTripMillis),
    bytesPerSecond: all.bytesPerSecond + link.bytesPerSecond,
    queuedBytes: all.queuedBytes + link.queuedBytes,
    queueMillis: Math.max(all.queueMillis, link.queueMillis),
  }));
}

/** A link's figures with their units. */
export function linkTexts(link: LinkReport): [roundTrip: string, rate: string, queue: string] {
  const queue =
    link.queuedBytes === 0 ? "empty" : `${formatBytes(link.queuedBytes)}, ${formatMillis(link.queueMillis)}`;
  return [formatMillis(link.roundTripMillis), formatRate(link.bytesPerSecond), queue];
}

/**
 * Sentences that name what limits the throughput, from statuses of one epoch. Empty if no replica reports its
 * limit.
 */
export function limitRemarksOf(statuses: readonly StatusReport[]): string[] {
  if (statuses.every(({ limit }) => limit === undefined)) return [];
  const warnings = limitWarningsOf(statuses);
  return warnings.length > 0 ? warnings : ["No link and no processor is at its limit."];
}

/** As {@link limitRemarksOf}, but empty if nothing is at its limit. */
export function limitWarningsOf(statuses: readonly StatusReport[]): string[] {
  const limitedBy = (what: ThroughputLimit): StatusReport[] => statuses.filter(({ limit }) => limit === what);
  const namesOf = (some: StatusReport[]): string =>
    formatReplicaNames(some.map(({ member }) => member)).toLowerCase();
  const byLinks = limitedBy("links");
  const byProcessor = limitedBy("processor");
  const remarks: string[] = [];
  if (byLinks.length > 0) {
    const rate = formatRate(Math.max(...byLinks.map((status) => uplinkOf(status)?.bytesPerSecond ?? 0)));
    const sends = byLinks.length === 1 ? `sends ${rate}` : `send up to ${rate} each`;
    remarks.push(`Links limit the throughput at ${namesOf(byLinks)}, which ${sends}.`);
  }
  if (byProcessor.length > 0) remarks.push(`The processor limits the throughput at ${namesOf(byProcessor)}.`);
  const slow = [...new Set(statuses.flatMap(slowReceiversOf))];
  if (slow.length > 0)
    remarks.push(
      `${formatReplicaNames(slow)} ${slow.length === 1 ? "receives" : "receive"} values more slowly than the others.`,
    );
  return remarks;
}

function slowReceiversOf(status: StatusReport): ReplicaId[] {
  const ages = status.peers.flatMap(({ link }) => link?.queueMillis ?? []).sort((a, b) => a - b);
  const median = ages[Math.floor((ages.length - 1) / 2)] ?? 0;
  return status.peers
    .filter(({ link }) => (link?.queueMillis ?? 0) > 2 * median + SLOW_MILLIS)
    .map(({ replica }) => memberAt(status, replica));
}
