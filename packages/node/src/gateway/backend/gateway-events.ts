import type { Client } from "@destiny/client/calls/client";
import { DeadlineError } from "@destiny/client/client-errors";
import { EventStream } from "@destiny/client/events/event-stream";
import { readLogFacts } from "@destiny/client/events/read-log";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import type { Digest } from "@destiny/core/kernel/ids";

/**
 * The cluster's events, as the gateway's own key may read them. The gateway verifies them as any client does.
 */
export interface GatewayEvents {
  /** The cluster's identity, which is part of every cursor. */
  readonly cluster: Digest;
  read<T>(options: EventStreamOptions<T>): AsyncIterable<T>;
  /** The number of the newest event that any replica has. Rejects with an error of the client library. */
  newest(deadlineMillis: number): Promise<number>;
}

/** Reads events through the gateway's client, which opens no link for them before the first read. */
export function gatewayEvents(client: Client, cluster: Digest): GatewayEvents {
  return {
    cluster,
    read: (options) => new EventStream(client.reader, options),
    newest: async (deadlineMillis) => {
      const signal = AbortSignal.timeout(deadlineMillis);
      try {
        // A faulty replica can get an old number certified, but no number that is too high.
        const reads = client.cluster.replicas.map(({ id }) =>
          readLogFacts(client.reader, undefined, signal, id),
        );
        return Math.max(...(await Promise.all(reads)).map(({ newest }) => newest));
      } catch (error) {
        throw signal.aborted ? new DeadlineError("no replica answered in time", false) : error;
      }
    },
  };
}
