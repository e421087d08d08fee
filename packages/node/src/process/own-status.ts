import type { Role } from "@destiny/core/replica/machine/machine-ports";
import type { StatusBackend } from "@destiny/gateway/backend/backend";
import {
  type FunctionStatistics,
  isNearLimit,
} from "@destiny/runtime/determinism/output/function-statistics";
import { type QueryReport, queryRemarksOf } from "@destiny/runtime/realm/query-report";
import type { HostLog } from "@destiny/system/host-log";
import { runningMillis } from "@destiny/system/time/running-time";
import type { ListenAddresses } from "../configuration/replica-settings.ts";
import type { HostPort } from "../genesis/genesis.ts";
import type { RunningReplica } from "../host/running-replica.ts";
import { unreadinessOf } from "../live/cluster-view.ts";
import type { LiveView } from "../live/live-view.ts";
import { liveQueryReportsOf } from "../observability/live-query-report.ts";
import type { Metrics } from "../observability/metrics.ts";
import type { NodeStatus } from "../observability/node-status.ts";
import { ProgressWatch } from "../observability/progress-watch.ts";
import { type StatusReport, statusReport } from "../observability/status-report.ts";
import { ConversionLog } from "./conversion-log.ts";

const UNREADY_REASONS_BY_ROLE: Record<Exclude<Role, "member">, string> = {
  joining: "it joins the cluster, and the change that names it is not in force yet",
  fetching: "it fetches the state with which this epoch began",
  leaving: "it is no longer a member",
};

/** The sources of this process's status. */
export interface OwnStatusParts {
  readonly metrics: Metrics;
  readonly live: LiveView;
  readonly log: HostLog;
  /** Whether the service is the built-in key-value store. */
  readonly keyValue: boolean;
  readonly services: { readonly queryReport: QueryReport | undefined };
  readonly functions?: FunctionStatistics | undefined;
}

/** Provides the status of this process's replica. It can answer before the replica has started. */
export class OwnStatus implements StatusBackend {
  readonly #parts: OwnStatusParts;
  readonly #progress = new ProgressWatch(runningMillis);
  readonly #conversions: ConversionLog;
  #queryRemarks: readonly string[] = [];
  #replica: RunningReplica | null = null;
  #ports: { readonly http?: number | undefined; readonly status?: number | undefined } = {};

  constructor(parts: OwnStatusParts) {
    this.#parts = parts;
    this.#conversions = new ConversionLog(parts.log);
  }

  /** Records that the replica has started. */
  setReplica(replica: RunningReplica): void {
    this.#replica = replica;
  }

  /** Records the port to which an HTTP listener is bound. */
  setPort(listener: "http" | "status", port: number | undefined): void {
    this.#ports = { ...this.#ports, [listener]: port };
  }

  /** The addresses at which a running replica listens, with the ports that are really bound. */
  addressesOf({ ports, configuration: { listen } }: RunningReplica): ListenAddresses {
    const { http, status } = this.#ports;
    return {
      mesh: { host: listen.mesh.host, port: ports.mesh },
      client: { host: listen.client.host, port: ports.client },
      http: withBoundPort(listen.http, http),
      status: withBoundPort(listen.status, status),
    };
  }

  /**
   * The replica's present status. To be called every second, so that a standstill is noticed before somebody
   * asks.
   */
  sample(replica: RunningReplica): NodeStatus {
    const status = replica.status();
    this.#progress.observe(status);
    this.#conversions.observe(status.core.conversions ?? []);
    // A machine that only fetches the state knows nothing of a move.
    if (replica.role === "member") this.#conversions.observeMove(status.core.move);
    this.#logNewQueryRemarks();
    return status;
  }

  #logNewQueryRemarks(): void {
    const remarks = queryRemarksOf([this.#parts.services.queryReport]);
    for (const remark of remarks)
      if (!this.#queryRemarks.includes(remark)) this.#parts.log("warn", remark, {});
    this.#queryRemarks = remarks;
  }

  status(): StatusReport | null {
    const replica = this.#replica;
    if (replica === null) return null;
    const { live, keyValue } = this.#parts;
    const { configuration } = replica;
    const status = replica.status();
    live.notePeers(status.peers);
    return statusReport(status, {
      cluster: configuration.preamble.cluster,
      addresses: this.addressesOf(replica),
      keyValue,
      silentSeconds: (peer) => live.silentSeconds(peer),
      checkpointPeriod: configuration.genesis.parameters.checkpointPeriod,
      progress: this.#progress.observe(status),
      queries: this.#parts.services.queryReport,
      nearWorkLimit: this.#parts.functions?.recentShares().filter(({ share }) => isNearLimit(share)),
      liveQueries: liveQueryReportsOf(status.core.watched, this.#parts.functions?.list()),
      machine: replica.epochs.report(),
    });
  }

  unreadiness(): readonly string[] {
    const status = this.status();
    if (status === null) return ["the replica is starting"];
    const role = this.#replica?.role ?? "member";
    if (role !== "member") return [UNREADY_REASONS_BY_ROLE[role]];
    const wanted = this.#replica?.configuration.listen.http;
    const bound = this.#ports.http;
    // After a move, the gateway has its former port for a moment.
    const listens = !wanted || (wanted.port === 0 ? bound !== undefined : bound === wanted.port);
    return [...unreadinessOf(status), ...(listens ? [] : ["its gateway does not listen"])];
  }

  metrics(): Promise<string> {
    return this.#parts.metrics.text();
  }
}

function withBoundPort(address: HostPort | null, port: number | undefined): HostPort | null {
  return address === null || port === undefined ? null : { host: address.host, port };
}
