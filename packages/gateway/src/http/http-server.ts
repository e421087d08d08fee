import type { IncomingMessage, RequestListener, Server } from "node:http";
import { http } from "@destiny/system/network/http";
import { HttpError } from "./http-error.ts";
import { HEADER_ADVICE, HEADER_BYTES_MAX } from "./refuse-connection.ts";
import { isDownload } from "./target.ts";
import { asksForWebSocket } from "./web-socket.ts";

const HEADERS_TIMEOUT_MILLIS = 10_000;
/**
 * Longer than the idle timeouts of proxies (nginx 60 s, Go 90 s, Caddy 120 s, Google's load balancers 600 s),
 * so that the proxy closes first. A request sent on a connection that the gateway is just closing would fail.
 */
const IDLE_TIMEOUT_MILLIS = 620_000;
const TIMEOUT_CHECK_INTERVAL_MILLIS = 1_000;

/**
 * A server of HTTP/1.1 with the gateway's timeouts and its limit of headers. Node starts to check the
 * timeouts at the event `listening`, so the owner of a server that does not listen itself must emit that
 * event.
 */
export function createHttpServer(
  requestTimeoutMillis: number,
  onRequest: RequestListener,
  maxHeaderSize: number = HEADER_BYTES_MAX,
): Server {
  const options = {
    // Other offers, such as that of HTTP/2, are ignored, and their requests answered.
    shouldUpgradeCallback: asksForWebSocket,
    maxHeaderSize,
    headersTimeout: Math.min(HEADERS_TIMEOUT_MILLIS, requestTimeoutMillis),
    requestTimeout: requestTimeoutMillis,
    keepAliveTimeout: IDLE_TIMEOUT_MILLIS,
    connectionsCheckingInterval: Math.min(TIMEOUT_CHECK_INTERVAL_MILLIS, requestTimeoutMillis),
  };
  return http.createServer(options, onRequest);
}

/** Throws an {@link HttpError} if a request that is no download has used the higher limit of downloads. */
export function refuseLongHeaders(request: IncomingMessage): void {
  const bytes = request.rawHeaders.reduce((sum, text) => sum + text.length, request.url?.length ?? 0);
  if (bytes > HEADER_BYTES_MAX && !isDownload(request))
    throw new HttpError(431, "header-too-large", HEADER_ADVICE, { Connection: "close" });
}
