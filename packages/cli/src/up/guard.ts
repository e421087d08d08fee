import type { IncomingHttpHeaders } from "node:http";
import { HttpError } from "@destiny/gateway/http/http-error";
import { isOperatorSecret } from "@destiny/node/data/operator-secret";

/**
 * The header that carries the key from the page's address. A browser would send it from another origin only
 * after this server had allowed that in answer to an OPTIONS request, which it never does.
 */
const KEY_HEADER = "destiny-key";

/** The parts of a request that {@link guard} checks. */
export interface Asked {
  readonly method?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

/** The page's port, and the key that every request needs to change anything. */
export interface PageAccess {
  readonly port: number;
  readonly key: string;
}

/**
 * Throws an {@link HttpError} unless a request comes from the page itself. The `Host` header must name this
 * machine, which prevents DNS rebinding. A request that changes anything must also come from the page's
 * origin and have the key from the printed address, because other users of this machine can reach the port.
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
  demandKey({ headers }, key);
}

/** Throws an {@link HttpError} unless a request has the key from the page's address. */
export function demandKey({ headers }: Asked, key: string): void {
  if (isOperatorSecret(headers[KEY_HEADER], key)) return;
  throw new HttpError(403, "key", "Open the address that destiny up has printed: it holds the key to this.");
}

/** Whether a `Host` header names this machine and this port. */
export function namesThisMachine(host: string, port: number): boolean {
  return ["127.0.0.1", "localhost", "[::1]"].some((name) => host.toLowerCase() === `${name}:${port}`);
}
