import { decodeUploadStatus, encodeAnnouncement } from "@destiny/core/wire/attachments";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { AttachmentClient, type AttachmentPort } from "../attachments/attachment-client.ts";
import { AttachmentError } from "../attachments/attachment-error.ts";
import { onAbort } from "../attachments/on-abort.ts";
import { Transfers } from "../attachments/transfers.ts";
import { ClosedError } from "../client-errors.ts";
import type { Client } from "./client.ts";
import { resultOf } from "./operation-result.ts";

const UNSUPPORTED = 'attachments need feature level 8, and a service whose definition has "attachments"';

const known = new WeakMap<Client, AttachmentClient>();

/** Uploads and downloads under a client's key. They end when the client closes. */
export function attachmentsOf(client: Client): AttachmentClient {
  const attachments = known.get(client) ?? new AttachmentClient(portOf(client));
  known.set(client, attachments);
  return attachments;
}

function portOf(client: Client): AttachmentPort {
  const { transfers, lifetime, key, timing } = client;
  if (transfers === undefined) throw new AttachmentError("unsupported", "these links carry no attachments");
  const closing = new AbortController();
  onAbort(lifetime, () => closing.abort(key.user?.error ?? new ClosedError("the client was closed")));
  return {
    timing,
    lifetime: closing.signal,
    transfers: new Transfers(client.cluster.cluster, key, transfers.exchange),
    order: () => [client.coordinator ?? 0, ...client.ranking.besides(client.coordinator ?? 0)],
    faulty: () => client.cluster.faults.f,
    doubt: (replica) => transfers.doubt?.(replica),
    async announce(announcement, { timeoutMillis: deadlineMillis, signal }) {
      const options = { deadlineMillis, signal, resultBytesMax: 1_024 };
      const { reply, position } = await client.calls.execute(encodeAnnouncement(announcement), options);
      const outcome = reply.outcomes[position];
      if (outcome?.ok === false && outcome.code === OutcomeCode.Malformed)
        throw new AttachmentError("unsupported", UNSUPPORTED);
      const { state } = decodeUploadStatus(resultOf(outcome));
      if (state === "expired" || state === "erased")
        throw new AttachmentError("absent", "the upload has expired");
      return state !== "announced";
    },
  };
}
