import type { StateSize } from "@destiny/core/service/interface/invocation";
import { pauseInBackground } from "@destiny/system/time/waits";
import { type Answer, JSON_TYPE } from "../http/answer.ts";
import type { Call, Send } from "./call.ts";
import { GrpcError, grpcErrorOf, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { MaintenanceService } from "./maintenance-service.ts";

const PROBE_MILLIS = 5_000;
/**
 * Health needs no token. A result is reused for this long, so all callers together cost the cluster one read
 * a second.
 */
const REUSE_MILLIS = 1_000;
const NO_SPACE = "ALARM NOSPACE";
const Serving = { Yes: 1, No: 2, UnknownService: 3 } as const;

/** As in etcd, the only service is the empty name, which stands for the whole server. */
interface HealthRequest {
  readonly service: string;
}

/** The result of a read that tests the cluster. */
export interface Probe {
  /** Why the gateway is not healthy; empty if it is. */
  readonly reason: string;
  /** Whether the cluster has answered this read, or another request meanwhile. */
  readonly isAnswered: boolean;
  readonly revision?: number;
  readonly size?: StateSize | undefined;
}

/**
 * Answers `/health` and the service `grpc.health.v1.Health`. The gateway is healthy if the cluster answers
 * its read.
 */
export class HealthService {
  /** The newest probe that has ended. */
  last: Probe | undefined;
  readonly #store: EtcdStore;
  readonly #maintenance: MaintenanceService;
  #probe: Promise<Probe> | undefined;

  constructor(store: EtcdStore, maintenance: MaintenanceService) {
    this.#store = store;
    this.#maintenance = maintenance;
  }

  probe(): Promise<Probe> {
    this.#probe ??= this.#probeCluster().then((probe) => {
      this.last = probe;
      return probe;
    });
    return this.#probe;
  }

  /** The answer to `/health`. */
  async report(query: URLSearchParams): Promise<Answer> {
    const found = query.get("serializable") === "true" ? "" : (await this.probe()).reason;
    const reason = found === NO_SPACE && query.getAll("exclude").includes("NOSPACE") ? "" : found;
    const body = JSON.stringify({ health: `${reason === ""}`, reason });
    return { status: reason === "" ? 200 : 503, headers: JSON_TYPE, body };
  }

  /** Why the gateway cannot serve. A full store still serves, because clients must reach it to delete data. */
  async unreadiness(): Promise<readonly string[]> {
    const { reason } = await this.probe();
    return reason === "" || reason === NO_SPACE ? [] : [reason];
  }

  async check({ service }: HealthRequest): Promise<object> {
    if (service !== "") throw new GrpcError(Status.NotFound, "unknown service");
    return { status: await this.#serving() };
  }

  /** Sends the status, and then each change of it. */
  async watch({ service }: HealthRequest, call: Call, send: Send): Promise<void> {
    for (let sent = 0; !call.isOver; await pauseInBackground(this.#store.timing, REUSE_MILLIS)) {
      const status = service === "" ? await this.#serving() : Serving.UnknownService;
      if (status !== sent) await send({ status });
      sent = status;
    }
  }

  async #serving(): Promise<number> {
    return (await this.unreadiness()).length === 0 ? Serving.Yes : Serving.No;
  }

  async #probeCluster(): Promise<Probe> {
    const { replies } = this.#store;
    try {
      const { hasAlarm, ...found } = await this.#maintenance.inspect(PROBE_MILLIS);
      return { ...found, reason: hasAlarm ? NO_SPACE : "", isAnswered: true };
    } catch (error) {
      const known = grpcErrorOf(error);
      if (known === undefined) throw error;
      return { reason: `RANGE ERROR:${known.message}`, isAnswered: this.#store.replies > replies };
    } finally {
      this.#store.timing.inBackground(REUSE_MILLIS, () => {
        this.#probe = undefined;
      });
    }
  }
}
