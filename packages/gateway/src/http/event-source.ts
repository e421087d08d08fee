import type { IncomingMessage } from "node:http";
import type { Answer } from "./answer.ts";
import { hasBrowserHeaders } from "./browser-headers.ts";
import type { HttpError } from "./http-error.ts";

/** The headers of server-sent events. `X-Accel-Buffering` stops nginx from buffering the stream. */
export const STREAM_HEADERS = { "Content-Type": "text/event-stream", "X-Accel-Buffering": "no" } as const;

/** The id of the last event that a client has got, if the client resumes a stream. */
export function lastEventIdOf({ headers }: IncomingMessage): string | undefined {
  return headers["last-event-id"]?.toString() || undefined;
}

/**
 * The answer for an `EventSource` while the gateway or the cluster is busy or silent; undefined in any other
 * case. An `EventSource` gives up at an error status, and tries again after an empty stream.
 */
export function resumeLater(request: IncomingMessage, { status, code }: HttpError): Answer | undefined {
  const { method, headers } = request;
  if (method !== "GET" || headers.accept !== "text/event-stream") return undefined;
  // A browser that has had no event yet resumes without an id.
  const mayResume = lastEventIdOf(request) !== undefined || hasBrowserHeaders(headers);
  if (!mayResume || (status !== 503 && status !== 504)) return undefined;
  return { status: 200, headers: STREAM_HEADERS, body: `: ${code}\nretry: 1000\n` };
}
