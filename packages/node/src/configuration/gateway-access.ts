import { isLoopback } from "@destiny/system/network/loopback";

/** Who can call with the key of a replica's gateway, in plain HTTP. Every gateway also relays signed calls. */
export type GatewayAccess = "nobody" | "token" | "anybody";

/** The members of `replica.json` that decide the access. */
interface AccessSettings {
  readonly format: number;
  readonly listen: { readonly http: { readonly host: string } | null };
  readonly origins: readonly string[];
  readonly tokenFile?: string | undefined;
  readonly relayOnly?: boolean | undefined;
  readonly withoutTls?: boolean | undefined;
}

/** Only an explicit setting, or a file of format 1, lends the gateway's key to callers without a secret. */
export function gatewayAccessOf(settings: AccessSettings): GatewayAccess {
  const { format, listen, origins, tokenFile, relayOnly } = settings;
  if (listen.http === null || relayOnly === true) return "nobody";
  if (relayOnly === false) return tokenFile === undefined ? "anybody" : "token";
  if (tokenFile === undefined) return format === 1 ? "anybody" : "nobody";
  // If pages need the token, all their users have it.
  return origins.length === 0 || relaysWithoutToken(settings) ? "token" : "anybody";
}

/** Whether pages need no token, so that their users do not get the one that lends the gateway's key. */
export function relaysWithoutToken({ format, relayOnly }: AccessSettings): boolean {
  return format > 1 && relayOnly === undefined;
}

/** Why these settings would let a token cross the network in clear, with advice; undefined if they would not. */
export function clearTokenFlaw({
  format,
  listen,
  tokenFile,
  withoutTls,
}: AccessSettings): string | undefined {
  if (format === 1 || tokenFile === undefined || withoutTls) return undefined;
  if (listen.http === null || isLoopback(listen.http.host)) return undefined;
  return (
    `other machines would send the token to ${listen.http.host} in clear, because a replica's gateway has no TLS: ` +
    'set "listen.http" to 127.0.0.1 behind a proxy with TLS, or set "withoutTls" to true if the network encrypts'
  );
}
