import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { http } from "@destiny/system/network/http";

/** The outbound proxy that the environment names for this provider's scheme. Throws `ConfigurationError`. */
export function proxyFor(provider: string): string | undefined {
  const text = process.env["https_proxy"] || process.env["HTTPS_PROXY"];
  if (!text || new URL(provider).protocol !== "https:") return undefined;
  const url = text.includes("://") ? text : `http://${text}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return url;
  // The value may hold a password.
  throw new ConfigurationError("HTTPS_PROXY must be an address such as http://proxy.example.org:3128");
}

/**
 * Sends this process's requests to `https:` through a proxy, except to the hosts in `NO_PROXY`. Outgoing messages
 * never take it, because a gateway with sign-in delivers none.
 */
export function useProxy(proxy: string): void {
  const { no_proxy, NO_PROXY } = process.env;
  http.setGlobalProxyFromEnv({ https_proxy: proxy, no_proxy: no_proxy ?? NO_PROXY ?? "" });
}

/** Why a request has got no response, with the variable that the operator should check. */
export function describeUnreachable(error: Error, proxy: string | undefined): string {
  if (error.cause instanceof Error) return describeUnreachable(error.cause, proxy);
  const { code, message } = error as NodeJS.ErrnoException;
  const cause = typeof code === "string" && !code.startsWith("UND_") ? code : message;
  if (/SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY)/.test(cause))
    return `its certificate is not trusted (${cause}); the gateway's operator can name the authority's file in NODE_EXTRA_CA_CERTS`;
  const advice = proxy === undefined ? "" : "; the gateway's operator should check HTTPS_PROXY and NO_PROXY";
  return `it cannot be reached (${cause})${advice}`;
}
