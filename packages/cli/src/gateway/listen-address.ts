import type { HostPort } from "@destiny/node/genesis/genesis";
import { EVERY_HOST, parseListen } from "@destiny/signer/connection/address";
import { ANY_HOST } from "@destiny/system/network/listen";
import { InvalidArgumentError } from "commander";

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
