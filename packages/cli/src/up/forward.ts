import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { HEARTBEAT_MILLIS } from "@destiny/gateway/backend/event-streams";
import { CrossOrigin } from "@destiny/gateway/http/cross-origin";
import { HttpError } from "@destiny/gateway/http/http-error";
import { http } from "@destiny/system/network/http";

/** The paths that describe a user's service, and those whose answers depend on the caller. */
const DESCRIPTION_PATH = /^\/(call|openapi\.json)$/;
const CALLER_PATH = /^\/(call\/[^?]+|events(\?.*)?)$/;
const PASSED_HEADERS = ["content-length", "content-type", "last-event-id"] as const;
/** An answer that is silent for this long comes from a frozen replica, and is closed. The page then asks again. */
const SILENCE_MILLIS = 2 * HEARTBEAT_MILLIS;
const OWN_ORIGIN = new CrossOrigin([]);

/** A gateway's address, and its token if it needs one. */
export interface ForwardTarget {
  readonly url: string;
  readonly token?: string;
}

/** Whether the request is passed to a gateway, instead of being answered by the page's server. */
export function isForGateway({ url = "" }: IncomingMessage): boolean {
  return DESCRIPTION_PATH.test(url) || CALLER_PATH.test(url);
}

/** Whether the request makes a call or reads events. */
export function needsCaller({ url = "" }: IncomingMessage): boolean {
  return CALLER_PATH.test(url);
}

/**
 * Passes a request to a gateway, and its response back. Rejects with an {@link HttpError} if no response has
 * begun.
 */
export async function forward(
  request: IncomingMessage,
  response: ServerResponse,
  gateway: ForwardTarget | undefined,
): Promise<void> {
  // The origin is checked here, because the gateway does not get the browser's headers.
  OWN_ORIGIN.check(request);
  if (gateway === undefined) throw new HttpError(503, "down", "No replica with a gateway runs.");
  const passed = PASSED_HEADERS.filter((name) => name in request.headers);
  const headers = Object.fromEntries(passed.map((name) => [name, request.headers[name]]));
  if (gateway.token !== undefined) headers["authorization"] = `Bearer ${gateway.token}`;
  const sent = http.request(gateway.url, {
    method: request.method,
    path: request.url,
    headers,
    agent: false,
  });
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
