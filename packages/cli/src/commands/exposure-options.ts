import { Option } from "commander";

const EXPOSURES = ["loopback", "exposed", "off"];

/** `--http`: who reaches the gateways. */
export function httpOption(): Option {
  return new Option("--http <who>", "who reaches the HTTP gateways").choices(EXPOSURES).default("loopback");
}

/** `--status`: who reaches the status listeners. */
export function statusOption(): Option {
  return new Option("--status <who>", "who reaches the read-only status listeners")
    .choices(EXPOSURES)
    .default(undefined, "exposed; off on 127.0.0.1, where the gateways do");
}
