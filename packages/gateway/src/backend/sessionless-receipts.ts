import { Bundler } from "@destiny/client/calls/bundler";
import type { Client } from "@destiny/client/calls/client";
import type { GatewayBackend } from "./backend.ts";
import { receiptIssuer } from "./receipts.ts";

type Issuer = GatewayBackend["executeForReceipt"];

/**
 * Issues receipts that libraries before 0.5.0 can verify too: their calls belong to no client session. No
 * other process may use the client's key (docs/adr/client-sessions.md).
 */
export function sessionlessIssuer(client: Client, bundler: Bundler, waitMillisMax: number): Issuer {
  let issuer: Issuer | undefined;
  return (operation, deadlineMillis) => {
    const other = issuer === undefined ? client.openWithoutSession() : undefined;
    if (other !== undefined) issuer = receiptIssuer(other, new Bundler(other, { waitMillisMax }));
    return (issuer ?? receiptIssuer(client, bundler))(operation, deadlineMillis);
  };
}
