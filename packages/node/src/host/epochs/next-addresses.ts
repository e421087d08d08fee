import type { OpenSocket } from "@destiny/client/links/open-socket";
import { clientContext, fingerprintOf, openTls } from "@destiny/client/links/open-tls";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { memberOf } from "../../genesis/epoch.ts";
import type { Genesis, GenesisReplica, HostPort } from "../../genesis/genesis.ts";
import { Listener, PROBE_PROTOCOL } from "../../transport/mesh/listener.ts";
import { DEFAULT_LIMITS } from "../../transport/mesh/options.ts";

const PROBE_TIMEOUT_MILLIS = 3_000;
const WILDCARD_HOSTS = ["::", "0.0.0.0"];

/**
 * Why a member of the next epoch cannot be reached at its next addresses; null if it can. A member that gets
 * new keys still shows the certificate that it has in the `present` epoch.
 */
export async function whyUnreachable(
  next: GenesisReplica,
  present: Genesis,
  openSocket?: OpenSocket,
): Promise<string | null> {
  const before = present.replicas.find((replica) => memberOf(replica) === memberOf(next));
  const expected = [next, before ?? next].map(({ certificate }) => certificate.fingerprint);
  for (const address of [next.mesh, next.client]) {
    const found = await fetchFingerprint(address, openSocket).catch((error: Error) => error);
    const who = `replica ${memberOf(next)} at ${address.host}:${address.port}`;
    if (found instanceof Error) return `it cannot reach ${who} (${found.message})`;
    if (!expected.includes(found)) return `another machine answers in place of ${who}`;
  }
  return null;
}

/** Whether a machine with this replica's certificate answers at the replica's address for clients. */
export async function isListening({ client, certificate }: GenesisReplica): Promise<boolean> {
  return (await fetchFingerprint(client).catch(() => null)) === certificate.fingerprint;
}

function fetchFingerprint(address: HostPort, openSocket?: OpenSocket): Promise<string> {
  const tls = { secureContext: clientContext(), ALPNProtocols: [PROBE_PROTOCOL], rejectUnauthorized: false };
  return new Promise((resolve, reject) => {
    openTls(
      address,
      tls,
      { signal: AbortSignal.timeout(PROBE_TIMEOUT_MILLIS), openSocket },
      {
        failed: reject,
        secured: (socket) => {
          resolve(fingerprintOf(socket) ?? "");
          // The listener closes the connection. Closing it here could cut the handshake's last message off.
          socket.on("error", () => undefined).setTimeout(PROBE_TIMEOUT_MILLIS, () => socket.destroy());
          socket.resume();
        },
      },
    );
  });
}

/** A listener at an address that a machine uses only in the next epoch. */
export interface NextListener {
  readonly listener: Listener;
  /** The address that replicas or clients will dial to reach the listener; null for HTTP. */
  readonly dialled: HostPort | null;
}

/**
 * Why a next address does not lead to its new listener; null if each does. A forwarded port may still lead to
 * the present listener, which answers probes now and closes with the epoch. Others' connections count too,
 * because a machine behind NAT may not reach itself.
 */
export async function whyNotListening(
  listeners: readonly NextListener[],
  openSocket?: OpenSocket,
): Promise<string | null> {
  for (const { listener, dialled } of listeners) {
    if (dialled === null) continue;
    if (!listener.wasReached) await fetchFingerprint(dialled, openSocket).catch(() => undefined);
    if (listener.wasReached) continue;
    return (
      `connections to ${dialled.host}:${dialled.port} do not reach port ${listener.port}, at which it would listen in the next epoch: ` +
      "correct the forwarding, or its own addresses in its genesis.json and replica.json"
    );
  }
  return null;
}

/**
 * Opens listeners at the addresses that a machine will have in the next epoch and does not use yet. This
 * shows that the machine can listen there, and lets the other members probe the addresses. Throws
 * `ConfigurationError` after closing the listeners that were already open.
 */
export async function occupyNextAddresses(
  now: ReplicaConfiguration,
  next: ReplicaConfiguration,
): Promise<NextListener[]> {
  const listeners: NextListener[] = [];
  try {
    for (const field of ["mesh", "client", "http", "status"] as const) {
      const listen = next.listen[field];
      if (listen === null || overlaps(listen, now.listen[field])) continue;
      const tls = { cert: next.self.certificate.pem, key: next.tlsKeyPem };
      const onSecure = (socket: { destroy(): void }): void => socket.destroy();
      listeners.push({
        listener: await Listener.open({ listen, tls, limits: DEFAULT_LIMITS, onSecure, onFault: () => {} }),
        dialled: field === "mesh" || field === "client" ? next.self[field] : null,
      });
    }
  } catch (error) {
    await Promise.all(listeners.map(({ listener }) => listener.close()));
    throw error;
  }
  return listeners;
}

function overlaps(one: HostPort, other: HostPort | null): boolean {
  if (one.port !== other?.port) return false;
  return one.host === other.host || WILDCARD_HOSTS.includes(one.host) || WILDCARD_HOSTS.includes(other.host);
}
