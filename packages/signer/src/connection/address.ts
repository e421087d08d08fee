import { isIP, isIPv6 } from "node:net";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

const DEFAULT_PORT = 7400;
const PORT_MAX = 65_535;
/** Stands for all addresses of this machine, IPv4 and IPv6. */
export const EVERY_HOST = "*";

/** A host's name or IP address, and a TCP port. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses the address that a replica dials: `HOST`, `HOST:PORT` or `[IPV6]:PORT`. Throws `ConfigurationError`.
 */
export function parseAddress(text: string): Address {
  const address = parse("--address", text);
  if (address.port === 0 || [EVERY_HOST, "0.0.0.0", "::"].includes(address.host)) {
    throw new ConfigurationError(
      `no replica can dial --address ${text}: name this machine and a port, such as signer-0.example.org:${DEFAULT_PORT}`,
    );
  }
  return address;
}

/** Parses an address to listen on. Port 0 takes any free port. Throws `ConfigurationError`. */
export function parseListen(text: string): Address {
  return parse("--listen", text);
}

/**
 * Where a signer with this address listens by default. A name may lead to a router, so the signer then
 * listens on all addresses.
 */
export function defaultListen({ host, port }: Address): Address {
  return { host: isIP(host) !== 0 || host === "localhost" ? host : EVERY_HOST, port };
}

/** An address as the options take it. */
export function formatAddress({ host, port }: Address): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

function parse(option: string, text: string): Address {
  const form = /^(?:\[([\da-f:.]+)\]|(\*|\w[\w.-]{0,252}))(?::(\d{1,5}))?$/;
  const [, ipv6, name, port = DEFAULT_PORT] = form.exec(text.trim().toLowerCase()) ?? [];
  const host = ipv6 !== undefined && isIPv6(ipv6) ? ipv6 : name;
  if (host !== undefined && Number(port) <= PORT_MAX) return { host, port: Number(port) };
  throw new ConfigurationError(
    `${option} must be HOST:PORT or [IPV6]:PORT with a port up to ${PORT_MAX}, not ${JSON.stringify(text)}`,
  );
}
