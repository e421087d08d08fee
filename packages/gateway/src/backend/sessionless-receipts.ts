import type { Client } from "@destiny/client/calls/client";
import type { GatewayBackend } from "./backend.ts";
import { receiptIssuer } from "./receipts.ts";

type Issuer = GatewayBackend["executeForReceipt"];

/**
 * Issues receipts that libraries before 0.5.0 can verify too: their calls belong to no client session. No
 * other process may use the client's key (docs/adr/client-sessions.md).
 */
export function sessionlessIssuer(client: Client, waitMillisMax: number): Issuer {
  let issuer: Issuer | undefined;
  return (operation, deadlineMillis) => {
    const other = issuer === undefined ? client.openWithoutSession() : undefined;
    other?.calls.configure({ waitMillisMax });
    if (other !== undefined) issuer = receiptIssuer(other);
    return (issuer ?? receiptIssuer(client))(operation, deadlineMillis);
  };
}
