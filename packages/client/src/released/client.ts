import type { Client } from "../calls/client.ts";
import type { ConnectOptions } from "../calls/connect-options.ts";
import { openClient } from "../calls/open-client.ts";

// biome-ignore lint/performance/noBarrelFile: released programs import this class from here.
export {
  /** @deprecated Use the `Connection` that `connect` of `destiny` returns. */
  Client,
} from "../calls/client.ts";

/**
 * Connects to a cluster. Rejects with `ConnectError` if too few replicas answer in time, with `RangeError`
 * for options out of range, and with `ConfigurationError` if the cluster's keys are invalid.
 * @deprecated Use `connect` of `destiny`.
 */
export function connect(options: ConnectOptions): Promise<Client> {
  return openClient(options);
}
