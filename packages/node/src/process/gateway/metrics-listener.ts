import type { IncomingMessage } from "node:http";
import type { StatusBackend } from "@destiny/gateway/backend/backend";
import type { HealthService } from "@destiny/gateway/etcd/health-service";
import { answerChecks, CHECK_PATHS } from "@destiny/gateway/etcd/json/health-checks";
import { type Answer, answerIfRead } from "@destiny/gateway/http/answer";
import { HttpError } from "@destiny/gateway/http/http-error";
import { withoutQuery } from "@destiny/gateway/http/target";
import { type GatewayOptions, HttpGateway, REQUEST_TIMEOUT_MILLIS } from "@destiny/gateway/http-gateway";
import { STATUS_HANDLERS } from "@destiny/gateway/status-routes";

/** The most connections of one port for probes and metrics. */
const CONNECTIONS_MAX = 64;

interface Options extends Pick<GatewayOptions, "listen" | "hostNames" | "unexpected"> {
  /** The file descriptors that the port may use. */
  readonly room: number;
  readonly backend: StatusBackend;
  /** Defined if the gateway serves etcd's API. */
  readonly health: HealthService | undefined;
}

/** Serves the probes and metrics of `destiny gateway` to anybody, without TLS. It serves no data. */
export function openMetricsListener(options: Options): Promise<HttpGateway> {
  return HttpGateway.open({
    listen: options.listen,
    setting: "--listen-metrics-urls",
    origins: [],
    hostNames: options.hostNames ?? [],
    limits: {
      connectionsMax: Math.min(CONNECTIONS_MAX, options.room),
      commandsMax: CONNECTIONS_MAX / 4,
      requestTimeoutMillis: REQUEST_TIMEOUT_MILLIS,
    },
    answer: async (request) => answerIfRead(request, await answerOf(request, options)),
    answered: () => undefined,
    unexpected: options.unexpected,
  });
}

/** Probes that were written for etcd have queries, so no query is refused. */
async function answerOf({ url = "" }: IncomingMessage, { backend, health }: Options): Promise<Answer> {
  const path = withoutQuery(url);
  if (health !== undefined) {
    const query = new URLSearchParams(url.slice(path.length));
    if (path === "/health") return health.report(query);
    if (CHECK_PATHS.has(path)) return answerChecks(path, query, () => backend.unreadiness());
  }
  const handler = path === "/status" ? undefined : STATUS_HANDLERS.get(path);
  if (handler !== undefined) return handler({ ...backend, metrics: () => metricsOf(backend) });
  throw new HttpError(404, "no-such-path", "There are /livez, /readyz, /metrics and, with --etcd, /health.");
}

/** A probe takes a slot, so only this port, which is for monitoring, adds its result to the metrics. */
async function metricsOf(backend: StatusBackend): Promise<string> {
  const [text, reasons] = await Promise.all([backend.metrics(), backend.unreadiness()]);
  const name = "destiny_gateway_ready";
  return `${text}# HELP ${name} 1 if /readyz answers 200\n# TYPE ${name} gauge\n${name} ${Number(reasons.length === 0)}\n`;
}
