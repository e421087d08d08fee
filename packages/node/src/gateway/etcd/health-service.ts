import { setTimeout as pause } from "node:timers/promises";
import type { Call } from "./call.ts";
import { GrpcError, grpcErrorOf, Status } from "./errors.ts";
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

/**
 * Answers `/health` and the service `grpc.health.v1.Health`. The gateway is healthy if the cluster answers
 * its read.
 */
export class HealthService {
  readonly #maintenance: MaintenanceService;
  #probe: Promise<string> | undefined;

  constructor(maintenance: MaintenanceService) {
    this.#maintenance = maintenance;
  }

  /** Why the gateway is not healthy; empty if it is. */
  async trouble(check: { readonly needsQuorum: boolean; readonly needsSpace: boolean }): Promise<string> {
    if (!check.needsQuorum) return "";
    this.#probe ??= this.#probeCluster();
    const reason = await this.#probe;
    return reason === NO_SPACE && !check.needsSpace ? "" : reason;
  }

  async check({ service }: HealthRequest): Promise<object> {
    if (service !== "") throw new GrpcError(Status.NotFound, "unknown service");
    return { status: await this.#serving() };
  }

  /** Yields the status, and then each change of it. */
  async *watch({ service }: HealthRequest, call: Call): AsyncGenerator<object> {
    for (let sent = 0; !call.isOver; await pause(REUSE_MILLIS, undefined, { ref: false })) {
      const status = service === "" ? await this.#serving() : Serving.UnknownService;
      if (status !== sent) yield { status };
      sent = status;
    }
  }

  /** A full store still serves, because clients must reach it to delete data. */
  async #serving(): Promise<number> {
    return (await this.trouble({ needsQuorum: true, needsSpace: false })) === "" ? Serving.Yes : Serving.No;
  }

  async #probeCluster(): Promise<string> {
    try {
      return (await this.#maintenance.hasAlarm(PROBE_MILLIS)) ? NO_SPACE : "";
    } catch (error) {
      const known = grpcErrorOf(error);
      if (known === undefined) throw error;
      return `RANGE ERROR:${known.message}`;
    } finally {
      setTimeout(() => {
        this.#probe = undefined;
      }, REUSE_MILLIS).unref();
    }
  }
}
