import { errorText } from "@destiny/core/kernel/thrown";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { Countdown } from "@destiny/system/time/running-time";
import { AttachmentClient, type AttachmentPort } from "../attachments/attachment-client.ts";
import { AttachmentError } from "../attachments/attachment-error.ts";
import { onAbort } from "../attachments/on-abort.ts";
import { Transfers } from "../attachments/transfers.ts";
import { ClosedError, RefusedError, RemovedError } from "../client-errors.ts";
import { callerOf } from "../users/client-key.ts";
import { UserRefusedError } from "../users/user-errors.ts";
import type { Client } from "./client.ts";
import { UploadClaims } from "./upload-claims.ts";

/** How long a client that closes waits for the cancellation of its uploads. */
const CLOSING_MILLIS = 1_000;

interface Parts {
  readonly attachments: AttachmentClient;
  readonly claims: UploadClaims;
  readonly endTransfers: () => void;
}

const known = new WeakMap<Client, Parts>();

/** Uploads and downloads under a client's key. They end when the client closes. */
export function attachmentsOf(client: Client): AttachmentClient {
  const parts = known.get(client) ?? partsOf(client);
  known.set(client, parts);
  return parts.attachments;
}

/** Closes a client. If it has unfinished uploads, it cancels them first. */
export async function closeAfterUploads(client: Client): Promise<void> {
  const parts = known.get(client);
  parts?.endTransfers();
  const cancellations = parts?.claims.cancelAll() ?? [];
  if (cancellations.length > 0) {
    const late = new Countdown(CLOSING_MILLIS, () => void client.close().catch(() => undefined));
    await Promise.all(cancellations);
    late.stop();
  }
  await client.close();
}

function partsOf(client: Client): Parts {
  const { key, calls, lifetime } = client;
  const claims = new UploadClaims(callerOf(key), async (operation, { timeoutMillis, signal }) => {
    const options = { deadlineMillis: timeoutMillis, signal, resultBytesMax: 1_024 };
    const { reply, position } = await calls.execute(operation, options);
    return reply.outcomes[position];
  });
  const closing = new AbortController();
  const attachments = new AttachmentClient(portOf(client, claims, closing.signal));
  const endTransfers = (): void => closing.abort(key.user?.error ?? new ClosedError("the client was closed"));
  onAbort(lifetime, endTransfers);
  return { attachments, claims, endTransfers };
}

function errorOfBarrier(error: unknown): AttachmentError {
  const isUnlisted = error instanceof RefusedError && error.code === RefusalCode.NotAdmitted;
  if (isUnlisted || error instanceof RemovedError || error instanceof UserRefusedError)
    return new AttachmentError("forbidden", "the cluster does not admit this caller");
  const text = "the replicas refuse the transfer, but may lag, and the cluster has not confirmed their state";
  return new AttachmentError("timeout", `${text}: ${errorText(error)}`);
}

function portOf(client: Client, claims: UploadClaims, lifetime: AbortSignal): AttachmentPort {
  const { transfers, key, timing, line } = client;
  if (transfers === undefined) throw new AttachmentError("unsupported", "these links carry no attachments");
  return {
    timing,
    lifetime,
    claims,
    transfers: new Transfers(client.cluster.cluster, key, transfers.exchange, line),
    order: () => [client.coordinator ?? 0, ...client.ranking.besides(client.coordinator ?? 0)],
    epoch: () => client.cluster.epoch ?? 0,
    faulty: () => client.cluster.faults.f,
    doubt: (replica) => transfers.doubt?.(replica),
    barrier: ({ timeoutMillis: deadlineMillis, signal }) =>
      client
        .submit(Uint8Array.of(OperationKind.Barrier), { deadlineMillis, ...(signal && { signal }) })
        .catch((error: unknown) => {
          signal?.throwIfAborted();
          throw errorOfBarrier(error);
        }),
  };
}
