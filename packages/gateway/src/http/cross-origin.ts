import type { IncomingMessage } from "node:http";
import { hasBrowserHeaders } from "./browser-headers.ts";
import { HttpError } from "./http-error.ts";

/** The entry in the list of origins that allows every origin. */
const ANY_ORIGIN = "*";
/** The `Origin` value that browsers send for an opaque or hidden origin. */
const HIDDEN_ORIGIN = "null";
/** How long a browser may cache a preflight response, in seconds. */
const PREFLIGHT_MAX_AGE = "600";

/**
 * The gateway's CORS policy. Pages of other origins may use the gateway only if the operator lists their
 * origin, or `*` for all. Browsers enforce the policy through preflight requests and response headers.
 */
export class CrossOrigin {
  readonly #allowedOrigins: ReadonlySet<string>;

  constructor(allowed: readonly string[]) {
    this.#allowedOrigins = new Set(allowed);
  }

  /**
   * The CORS headers for a response, if it needs any. `vary` is the response's own `Vary` header, which gains
   * `Origin`.
   */
  headers({ headers: { origin } }: IncomingMessage, vary?: string): Record<string, string> | undefined {
    if (this.#allowedOrigins.size === 0) return undefined;
    const depends = { Vary: vary === undefined ? "Origin" : `${vary}, Origin` };
    if (origin === undefined || !this.#allows(origin)) return depends;
    return {
      ...depends,
      "Access-Control-Allow-Origin": origin,
      "Timing-Allow-Origin": origin,
      "Access-Control-Expose-Headers":
        "Destiny-Seq, Destiny-Entry, Destiny-Token, Destiny-Relay, Destiny-Caller, Destiny-Version, Destiny-Cursor, ETag, Idempotent-Replayed, Destiny-Call-Id, Server-Timing, Accept-Ranges, Content-Range, Content-Disposition",
    };
  }

  /** The response headers for a preflight request. Throws like {@link check}. */
  preflight(request: IncomingMessage): Record<string, string> {
    this.check(request);
    return {
      "Access-Control-Allow-Methods": "GET, HEAD, PUT, POST, DELETE",
      "Access-Control-Allow-Headers":
        "Content-Type, Destiny-Version, If-Match, If-None-Match, Last-Event-ID, Authorization, Idempotency-Key, Range, If-Range",
      "Access-Control-Max-Age": PREFLIGHT_MAX_AGE,
    };
  }

  /** Whether the request comes from a page of a listed site. A page cannot forge its `Origin` header. */
  isListed({ headers: { origin } }: IncomingMessage): boolean {
    return origin !== undefined && this.#allows(origin);
  }

  /**
   * Browsers send some requests of foreign pages without a preflight. Throws an {@link HttpError} unless the
   * request comes from a program, from the gateway's own page or from a listed site.
   */
  check({ headers }: IncomingMessage): void {
    const site = headers["sec-fetch-site"];
    if (!hasBrowserHeaders(headers) || site === "same-origin" || site === "none") return;
    const origin = headers.origin ?? originOf(headers.referer);
    if (this.#allows(origin) || (site === undefined && isOwnOrigin(origin, headers.host))) return;
    const pages =
      origin === HIDDEN_ORIGIN ? "Pages that hide their origin" : `Pages of ${origin.slice(0, 256)}`;
    throw new HttpError(
      403,
      "origin",
      `${pages} may not use this gateway: its operator can list sites as "origins" in replica.json, or by --origin of destiny gateway.`,
    );
  }

  #allows(origin: string): boolean {
    return this.#allowedOrigins.has(ANY_ORIGIN) || this.#allowedOrigins.has(origin);
  }
}

/** Whether the page came from this gateway. */
function isOwnOrigin(origin: string, host: string | undefined): boolean {
  return URL.canParse(origin) && new URL(origin).host === host;
}

function originOf(referer: string | undefined): string {
  return referer !== undefined && URL.canParse(referer) ? new URL(referer).origin : HIDDEN_ORIGIN;
}
