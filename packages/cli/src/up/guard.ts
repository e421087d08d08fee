import { timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { HttpError } from "@destiny/node/gateway/http/http-error";

/**
 * The header that carries the secret of the page's address. A browser sends it for a page of another origin only if we had agreed
 * to it in answer to an OPTIONS request, and we never do.
 */
const KEY_HEADER = "destiny-key";

/** What a request is judged by. */
export interface Asked {
  readonly method?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

/** Where the page is served, and the key without which nobody may change anything. */
export interface PageAccess {
  readonly port: number;
  readonly key: string;
}

/**
 * Throws an {@link HttpError} unless a request comes from the page itself. It must name this machine, or a foreign page could
 * let its own name lead here and pass for ours. If it would change anything, it must come from our origin, and with the key that
 * the printed address holds: other users of this machine can reach the port, and do not know the key.
 */
export function guard({ method, headers }: Asked, { port, key }: PageAccess): void {
  const { host = "", origin } = headers;
  if (!namesThisMachine(host, port)) {
    throw new HttpError(421, "host", "Name this machine by its address or as localhost.");
  }
  if (method === "GET" || method === "HEAD") return;
  if (origin !== undefined && origin.toLowerCase() !== `http://${host.toLowerCase()}`) {
    throw new HttpError(403, "origin", "Only the page itself may do this.");
  }
  if (!sameText(String(headers[KEY_HEADER] ?? ""), key)) {
    throw new HttpError(
      403,
      "key",
      "Open the address that destiny up has printed: it holds the key to this.",
    );
  }
}

/** Whether a `Host` header names this machine and this port. */
export function namesThisMachine(host: string, port: number): boolean {
  return ["127.0.0.1", "localhost", "[::1]"].some((name) => host.toLowerCase() === `${name}:${port}`);
}

/** In a time that does not depend on where they differ. */
function sameText(given: string, expected: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(expected)];
  return a.length === b.length && timingSafeEqual(a, b);
}
