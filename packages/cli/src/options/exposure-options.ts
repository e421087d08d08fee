import type { HttpExposure } from "@destiny/node/configuration/addresses";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import { Option } from "commander";
import { withShownDefault } from "./options.ts";

const EXPOSURES = ["loopback", "exposed", "off"];

/** `--http`: who reaches the gateways. */
export function httpOption(): Option {
  return new Option("--http <who>", "who reaches the HTTP gateways").choices(EXPOSURES).default("loopback");
}

/** `--status`: who reaches the status listeners. */
export function statusOption(): Option {
  const option = new Option("--status <who>", "who reaches the read-only status listeners").choices(
    EXPOSURES,
  );
  return withShownDefault(option, "exposed; off on 127.0.0.1, where the gateways do");
}

/** `--relay-only`: the gateways do nothing with their own keys, which is the default. */
export function relayOnlyOption(): Option {
  return new Option("--relay-only", "the HTTP gateways only relay calls that pages have signed").hideHelp();
}

/** `--no-relay-only`. It must follow {@link relayOnlyOption}, so that the setting has no default. */
export function noRelayOnlyOption(): Option {
  return new Option(
    "--no-relay-only",
    "let whoever reaches an HTTP gateway read and write with its key, without a token",
  );
}

/** The options of `init` and `keys` that say how a replica is reached. */
export interface ExposureOptions {
  readonly basePort?: number;
  readonly http: HttpExposure;
  readonly status?: HttpExposure;
  readonly origin?: readonly string[];
  readonly relayOnly?: boolean;
}

/** These options under their names in the plan of a cluster or a machine. */
export function exposureOf({
  basePort,
  http,
  status,
  origin,
  relayOnly,
}: ExposureOptions): Pick<ClusterPlan, "basePort" | "http" | "status" | "origins" | "relayOnly"> {
  return { basePort, http, status, origins: origin, relayOnly };
}
