import type { HostPort } from "@destiny/node/genesis/genesis";
import { EVERY_HOST, formatAddress, parseListen } from "@destiny/signer/connection/address";
import { ANY_HOST } from "@destiny/system/network/listen";
import { isLoopback } from "@destiny/system/network/loopback";
import { InvalidArgumentError } from "commander";
import { UsageError } from "../output/failure.ts";
import type { TlsFlags } from "./tls-flags.ts";

const ADVICE = "Give HOST:PORT or [IPV6]:PORT with a port up to 65535, such as 127.0.0.1:7080.";

/** Parses the value of a flag that names an address to listen on. Port 0 takes any free port. */
export function parseListenAddress(text: string): HostPort {
  if (!/:\d+\s*$/.test(text)) throw new InvalidArgumentError(ADVICE);
  try {
    const { host, port } = parseListen(text);
    return { host: host === EVERY_HOST ? ANY_HOST : host, port };
  } catch {
    throw new InvalidArgumentError(ADVICE);
  }
}

type Guards = TlsFlags & { readonly tokenFile?: string; readonly withoutToken?: true };

function isGuarded({ tokenFile, trustedCaFile, withoutToken }: Guards): boolean {
  return (tokenFile ?? trustedCaFile ?? withoutToken) !== undefined;
}

/** Throws {@link UsageError} if pages or a proxy's callers could open all sealed values, and the user has not chosen that. */
export function checkSealingExposure(
  flags: Guards & {
    readonly [Flag in "sealingKey" | "origin" | "hostName" | "trustedProxy"]?: string | readonly string[];
  },
): void {
  const isShared = [flags.origin, flags.hostName, flags.trustedProxy].some((given) => given?.length);
  if (flags.sealingKey && isShared && !isGuarded(flags))
    throw new UsageError(
      "with --key and --sealing-key, every page and every caller of the proxy could open your sealed values: use --sign-in for pages, or give --token-file FILE, or --without-token if the proxy checks its callers",
    );
}

/**
 * Throws {@link UsageError} if other machines could use the gateway's key at this address, and the user has
 * not chosen that.
 */
export function checkExposure(flag: string, address: HostPort, guards: Guards): void {
  if (isLoopback(address.host) || isGuarded(guards)) return;
  throw new UsageError(
    `${flag} ${formatAddress(address)} would let other machines act with this key: give --trusted-ca-file FILE or --token-file FILE, or --without-token if something else guards the port`,
  );
}
