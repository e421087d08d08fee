import type { ConnectionOptions, SecureContext } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ReplicaAddress } from "../cluster-description.ts";
import { CLIENT_PROTOCOLS } from "./client-protocols.ts";
import type { Line } from "./line.ts";
import type { OpenSocket } from "./open-socket.ts";
import { tlsOptionsFor } from "./open-tls.ts";

/** As `HandshakeQueue.enter`, for a link to this replica. */
export type QueueHandshake = (replica: ReplicaId, start: () => void) => () => void;

/** Options of a `ReplicaLink`. */
export interface LinkOptions {
  readonly address: ReplicaAddress;
  readonly context: SecureContext;
  /** Counts the bytes that arrive, and times the waits for the replica. */
  readonly line: Line;
  /** Opens the TCP connection; a direct one by default. */
  readonly openSocket?: OpenSocket | undefined;
  /** The time between the ticks of the `Heartbeat`. */
  readonly heartbeatMillis?: number | undefined;
  readonly welcomeMillis?: number;
  /** Replaces the process's `HandshakeQueue`. */
  readonly queueHandshake?: QueueHandshake;
  /** The epoch in which the replica has the id `address.id`; 0 by default. */
  readonly epoch?: number;
  /**
   * Until this value of `performance.now()`, the link redials without backing off, because the replica is
   * entering the epoch.
   */
  readonly hurriesUntil?: number;
  /**
   * Called with the reason when a connection or an attempt has ended or is late, before the clients get their `down`
   * event.
   */
  readonly onDown?: (reason: Error) => void;
}

/** The options of the link's TLS connections. */
export function tlsOptionsOf({ address, context }: LinkOptions): ConnectionOptions {
  return { ...tlsOptionsFor(address.clientHost, CLIENT_PROTOCOLS), secureContext: context };
}
