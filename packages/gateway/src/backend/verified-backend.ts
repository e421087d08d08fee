import type { Client } from "@destiny/client/calls/client";
import type { DataBackend } from "./backend.ts";
import { gatewayEvents } from "./gateway-events.ts";
import { replyOf, VerifiedReads } from "./verified-reads.ts";

/** The backend of a gateway that has no replica, and verifies every answer through this client. */
export function verifiedBackend(client: Client, isStore: () => boolean): DataBackend {
  const { calls, timing } = client;
  const { cluster } = client.cluster;
  return {
    timing,
    client,
    execute: (operation, deadlineMillis, isUrgent = false, resultBytesMax = undefined) =>
      calls.execute(operation, { deadlineMillis, resultBytesMax, sequencing: { isUrgent } }).then(replyOf),
    reads: new VerifiedReads(calls, cluster, { timing, isStore }),
    events: gatewayEvents(client, cluster),
  };
}
