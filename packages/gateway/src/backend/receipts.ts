import type { Client } from "@destiny/client/calls/client";
import { toReceipt } from "@destiny/client/evidence/receipt";
import { present } from "@destiny/core/kernel/invariant";
import { isKeyRefusal } from "@destiny/core/replica/execution/keyed-runner";
import { decodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { toHex } from "@destiny/core/wire/hex";
import { HttpError } from "../http/http-error.ts";
import type { GatewayBackend } from "./backend.ts";

/** `GatewayBackend.executeForReceipt` for a gateway that submits through this client. */
export function receiptIssuer(client: Client): GatewayBackend["executeForReceipt"] {
  return async (operation, deadlineMillis) => {
    if (client.cluster.replyScheme.kind === "plain") {
      const message = "This cluster was created with --replies plain, so it issues no receipts.";
      throw new HttpError(501, "unsupported", `${message} Nothing has executed.`);
    }
    const receipt = { isWanted: true, refusal: undefined, isSent: false };
    const { reply, times } = await client.calls.execute(operation, { deadlineMillis, receipt });
    const outcome = present(reply.outcomes[0], "an outcome");
    const { seq, entry } = outcome.first ?? reply;
    if (isKeyRefusal(outcome)) return { outcome, seq, entry, times };
    // An outcome without a stamp means that the replicas had no agreed time, and have not run the operation.
    if (outcome.stamp === undefined) {
      const reason = (!outcome.ok && outcome.text) || "the replicas have not stamped the call";
      const message = `There is no receipt, and nothing has executed: ${reason}.`;
      throw new HttpError(503, "busy", message, { "Retry-After": "1" });
    }
    const proven = await client.withLineage(reply);
    const call =
      operation[0] === OperationKind.Keyed
        ? encodeOperation(OperationKind.Command, decodeKeyedCommand(operation).body)
        : operation;
    return { outcome, seq, entry, times, receipt: toReceipt(toHex(client.cluster.cluster), call, proven) };
  };
}
