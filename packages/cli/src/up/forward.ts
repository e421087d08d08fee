import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { HEARTBEAT_MILLIS } from "@destiny/gateway/backend/event-streams";
import { CrossOrigin } from "@destiny/gateway/http/cross-origin";
import { HttpError } from "@destiny/gateway/http/http-error";
import { OPERATOR_HEADER, readOperatorAccess } from "@destiny/node/data/operator-secret";
import { http } from "@destiny/system/network/http";

/** The paths through which the page uses a user's service. */
const SERVICE_PATH = /^\/(call|call\/[^?]+|events(\?.*)?|openapi\.json)$/;
const PASSED_HEADERS = ["content-length", "content-type", "last-event-id"] as const;
/**
 * A stream that is silent for this long comes from a frozen replica, and is closed. The browser then opens
 * another.
 */
const SILENCE_MILLIS = 2 * HEARTBEAT_MILLIS;
const OWN_ORIGIN = new CrossOrigin([]);

/** Whether the request is passed to a gateway, instead of being answered by the page's server. */
export function isForGateway({ url = "" }: IncomingMessage): boolean {
  return SERVICE_PATH.test(url);
}

/**
 * Passes a request to a gateway, and its response back. Rejects with an {@link HttpError} if no response has
 * begun. With the `folder` of the gateway's replica, the gateway needs no token, and serves the request even if it only relays.
 */
export async function forward(
  request: IncomingMessage,
  response: ServerResponse,
  gateway: string | undefined,
  folder?: string,
): Promise<void> {
  // The origin is checked here, because the gateway does not get the browser's headers.
  OWN_ORIGIN.check(request);
  if (gateway === undefined) throw new HttpError(503, "down", "No replica with a gateway runs.");
  const passed = PASSED_HEADERS.filter((name) => name in request.headers);
  const headers = Object.fromEntries(passed.map((name) => [name, request.headers[name]]));
  if (folder !== undefined) headers[OPERATOR_HEADER] = secretIn(folder);
  const sent = http.request(gateway, { method: request.method, path: request.url, headers, agent: false });
  sent.on("error", () => undefined);
  response.once("close", () => sent.destroy());
  if (request.method === "GET") sent.setTimeout(SILENCE_MILLIS, () => sent.destroy());
  request.pipe(sent);
  const [answer] = (await once(sent, "response").catch(() => {
    throw request.method === "POST"
      ? new HttpError(504, "unknown-outcome", "The replica did not answer. The call may have executed.")
      : new HttpError(503, "down", "The replica did not answer.");
  })) as [IncomingMessage];
  response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
  // If the gateway's response breaks off, the pipeline also closes the page's connection.
  await pipeline(answer, response).catch(() => undefined);
}

function secretIn(folder: string): string {
  try {
    return readOperatorAccess(folder).secret;
  } catch {
    // A replica that stops or disagrees has no secret, and its gateway gives the reason.
    return "";
  }
}
