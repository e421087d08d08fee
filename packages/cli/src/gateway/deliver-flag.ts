import type { DeliverySettings } from "@destiny/gateway/delivery/settings";
import { checkSecretFile } from "@destiny/node/files/secret-file";
import { Option } from "commander";
import { UsageError } from "../output/failure.ts";

/** `--deliver`. It takes a file, because every user of a machine can read a command line. */
export function deliverOption(): Option {
  return new Option(
    "--deliver <file>",
    'deliver outgoing messages to the receivers in this file: { "CHANNEL": { "url": …, "secret": "whsec_…" } }',
  );
}

/** Throws {@link UsageError} or `ConfigurationError`. */
export async function readDeliverFile(path: string | undefined): Promise<DeliverySettings | undefined> {
  if (path === undefined) return undefined;
  const remedy = "--deliver takes a file with the url and the secret of each channel";
  if (path.includes("://")) throw new UsageError(`${remedy}, and no address`);
  checkSecretFile(path, remedy);
  return (await import("@destiny/gateway/delivery/settings")).readDeliverySettings(path);
}
