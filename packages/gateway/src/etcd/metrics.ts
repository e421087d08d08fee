import { pauseInBackground } from "@destiny/system/time/waits";
import { Registry } from "@prometheus-io/client";
import { registerSampled } from "../metrics/sampled-metric.ts";
import { CallMetrics } from "./call-metrics.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { HealthService, Probe } from "./health-service.ts";
import { ETCD_VERSION } from "./maintenance-service.ts";
import type { OpenStreams } from "./watch/open-streams.ts";

/** A scrape waits this long for the cluster, and then reports the previous probe. */
const SCRAPE_MILLIS = 1_000;

/** The parts of the server that a scrape reads. */
interface Sources {
  readonly store: EtcdStore;
  readonly health: HealthService;
  readonly streams: OpenStreams;
}

type Row = readonly [name: string, help: string, read: (sources: Sources) => number | undefined];

const GAUGES: readonly Row[] = [
  [
    "etcd_server_has_leader",
    "1 if the cluster answers the gateway",
    ({ health }) => Number(health.last?.isAnswered === true),
  ],
  [
    "etcd_server_proposals_pending",
    "Commands that wait for the cluster",
    ({ store }) => store.commands.pending,
  ],
  [
    "etcd_server_quota_backend_bytes",
    "Size at which the quota or the disks refuse writes; absent without such a limit",
    ({ health }) => limitOf(health.last),
  ],
  [
    "etcd_mvcc_db_total_size_in_bytes",
    "Size that counts against the quota",
    ({ health }) => health.last?.size?.countedBytes,
  ],
  [
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "Size that counts against the quota, which no defragmentation lowers",
    ({ health }) => health.last?.size?.countedBytes,
  ],
  ["etcd_debugging_mvcc_current_revision", "The newest etcd revision", ({ health }) => health.last?.revision],
  ["etcd_debugging_mvcc_watch_stream_total", "Open streams of watches", ({ streams }) => streams.size],
  ["etcd_debugging_mvcc_watcher_total", "Open watches", ({ streams }) => streams.watches.length],
  [
    "etcd_debugging_mvcc_slow_watcher_total",
    "Watches that wait for their client or for memory, or read old revisions",
    ({ streams }) => streams.watches.filter(({ isBehind }) => isBehind).length,
  ],
];

const COUNTERS: readonly Row[] = [
  ["etcd_debugging_mvcc_events_total", "Events sent to watches", ({ streams }) => streams.sentEvents],
  [
    "etcd_server_proposals_failed_total",
    "Commands that got no reply of the cluster",
    ({ store }) => store.commands.failed,
  ],
];

/** The metrics of the port for etcd's clients. They have etcd's names and labels, so that its alerts work. */
export class EtcdMetrics {
  readonly registry: Registry = new Registry();
  readonly calls: CallMetrics = new CallMetrics(this.registry);
  readonly #sources: Sources;

  constructor(sources: Sources) {
    this.#sources = sources;
    for (const row of GAUGES) this.#register("gauge", row);
    for (const row of COUNTERS) this.#register("counter", row);
    const name = "etcd_server_version";
    const help = "The version of etcd that the gateway reports";
    registerSampled(this.registry, { name, help, type: "gauge", labelNames: ["server_version"] }, () => [
      [1, ETCD_VERSION],
    ]);
  }

  /** All metrics, in the text format of Prometheus. */
  async text(): Promise<string> {
    await Promise.race([
      this.#sources.health.probe(),
      pauseInBackground(this.#sources.store.timing, SCRAPE_MILLIS),
    ]);
    return this.registry.metrics();
  }

  #register(type: "gauge" | "counter", [name, help, read]: Row): void {
    registerSampled(this.registry, { name, help, type, labelNames: [] }, () => {
      const value = read(this.#sources);
      return value === undefined ? [] : [[value]];
    });
  }
}

function limitOf(probe: Probe | undefined): number | undefined {
  if (probe?.size === undefined) return undefined;
  const { quotaBytes, countedBytes, diskRoomBytes } = probe.size;
  if (diskRoomBytes === null) return quotaBytes ?? undefined;
  return Math.min(countedBytes + diskRoomBytes, quotaBytes ?? Number.POSITIVE_INFINITY);
}
