import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { isLoopback } from "@destiny/system/network/loopback";
import { mayBeBrowser } from "./browser-headers.ts";
import { HttpError } from "./http-error.ts";

/** The settings that say under which names a listener is reached. */
export interface HostOptions {
  readonly listen: { readonly host: string };
  /** Origins whose pages may use the gateway from a browser; `*` for all. */
  readonly origins: readonly string[];
  /**
   * The setting `hostNames` of `replica.json`. If it lists any, clients other than browsers must use a known
   * name too.
   */
  readonly hostNames?: readonly string[];
  /** The names that the genesis gives this replica. */
  readonly genesisNames?: readonly string[];
}

/**
 * Protects against DNS rebinding: a foreign site lets its own name resolve to the gateway's address, and the
 * browser then treats the gateway as that site. Such a request has the foreign name in its `Host` header.
 */
export class HostCheck {
  readonly #allowedNames: ReadonlySet<string>;
  /**
   * Whether non-browser clients may use any host name. True for a non-loopback listener without `hostNames`,
   * which may be reached under names that it cannot know, such as a load balancer's.
   */
  readonly #servesProgramsByAnyName: boolean;
  /** The last `Host` header with a known name. Most requests repeat it. */
  #lastKnownHost: string | undefined;

  constructor({ listen, origins, hostNames = [], genesisNames = [] }: HostOptions) {
    const sites = origins.filter((origin) => URL.canParse(origin)).map((origin) => new URL(origin).hostname);
    this.#allowedNames = new Set(
      ["localhost", listen.host, ...sites, ...hostNames, ...genesisNames].map(normaliseHostName),
    );
    this.#servesProgramsByAnyName = !isLoopback(listen.host) && hostNames.length === 0;
  }

  /** Throws an {@link HttpError} if the request may come from a page with a rebound name. */
  check({ headers }: IncomingMessage): void {
    const { host = "" } = headers;
    if (host === this.#lastKnownHost) return;
    const name = normaliseHostName(host.replace(/:\d{1,5}$/, "").replace(/^\[(.*)\]$/, "$1"));
    if (isIP(name) !== 0 || this.#allowedNames.has(name)) {
      this.#lastKnownHost = host;
      return;
    }
    if (this.#servesProgramsByAnyName && !mayBeBrowser(headers)) return;
    throw new HttpError(
      421,
      "host",
      `This gateway does not know the name "${name.slice(0, 256)}". Use its IP address, or add the name to "hostNames" in replica.json or to --host-name of destiny gateway, as a proxy needs it.`,
    );
  }
}

function normaliseHostName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
