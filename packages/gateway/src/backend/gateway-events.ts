import type { Client } from "@destiny/client/calls/client";
import { DeadlineError } from "@destiny/client/client-errors";
import { EventStream } from "@destiny/client/events/event-stream";
import { readChanges } from "@destiny/client/events/read-changes";
import { readNewestEvent } from "@destiny/client/events/read-log";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import { PageReader } from "@destiny/client/reads/page-reader";
import type { Digest } from "@destiny/core/kernel/ids";
import type { ChangeRequest } from "@destiny/core/replica/state/events/change-questions";
import type { ChangePage } from "@destiny/core/service/interface/service-traits";

/**
 * The cluster's events, as the gateway's own key may read them. The gateway verifies them as any client does.
 */
export interface GatewayEvents {
  /** The cluster's identity, which is part of every cursor. */
  readonly cluster: Digest;
  read<T>(options: EventStreamOptions<T>): AsyncIterable<T>;
  /** Returns `readChanges` for one stream of the store's changes. */
  changes(): (request: ChangeRequest, signal: AbortSignal) => Promise<ChangePage | null>;
  /** The number of the newest event that any replica has. Rejects with an error of the client library. */
  newest(deadlineMillis: number): Promise<number>;
}

/**
 * Reads events through the gateway's client, which opens no link for them before the first read. `ownReplica`
 * returns the certificate fingerprint of the replica in whose process the gateway runs.
 */
export function gatewayEvents(
  client: Pick<Client, "reader">,
  cluster: Digest,
  ownReplica?: () => string | undefined,
): GatewayEvents {
  return {
    cluster,
    read: (options) => new EventStream(client.reader, options),
    changes: () => {
      const reader = new PageReader(client.reader);
      return (request, signal) => readChanges(reader, request, signal);
    },
    newest: async (deadlineMillis) => {
      const late = new AbortController();
      const { signal } = late;
      const timer = new client.reader.timing.Countdown(deadlineMillis, () => late.abort());
      try {
        return await readNewestEvent(client.reader, { signal, trusted: ownReplica?.() });
      } catch (error) {
        throw signal.aborted ? new DeadlineError("too few replicas answered in time", false) : error;
      } finally {
        timer.stop();
      }
    },
  };
}
