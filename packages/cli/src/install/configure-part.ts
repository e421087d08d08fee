import { existsSync } from "node:fs";
import { join } from "node:path";
import { toJsonText } from "@destiny/node/files/secret-file";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { formatAddress } from "@destiny/signer/connection/address";
import type { Part, PartOptions } from "./parts.ts";
import { PLACES } from "./system.ts";
import { writeSettings } from "./unit-settings.ts";
import { writeAlerts, writeBelow } from "./units.ts";

/** What an operator sets for the unit of a part. */
export interface PartSettings extends Pick<PartOptions, "part"> {
  readonly root: string;
  readonly metrics?: HostPort | undefined;
  /** Further options of the part's command. If there are none, the installed ones stay. */
  readonly flags?: readonly string[];
}

/** Writes the unit's variables, and Prometheus's target and rules. Returns the place of the variables. */
export function configurePart({ root, part: kind, metrics, flags = [] }: PartSettings, part: Part): string {
  const place = join(PLACES.settings, `${part.name}.env`);
  const target = join(PLACES.monitoring, `${part.name}.json`);
  const setsMetrics = metrics !== undefined || ![place, target].every((each) => existsSync(join(root, each)));
  const address = formatAddress(metrics ?? { host: "127.0.0.1", port: part.metricsPort });
  const option = kind === "gateway" ? `--listen-metrics-urls http://${address}` : `--metrics ${address}`;
  const given = {
    ...part.settings,
    METRICS: setsMetrics ? option : undefined,
    FLAGS: flags.join(" ") || undefined,
  };
  writeSettings(root, place, given, part.defaults ?? {});
  const labels = Object.fromEntries([["destiny_part", kind]]);
  if (setsMetrics) writeBelow(root, target, toJsonText([{ targets: [address], labels }]));
  writeAlerts(root);
  return place;
}
