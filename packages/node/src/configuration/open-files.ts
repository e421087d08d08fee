// Divides the file descriptors of a process among its ports, so that full ports leave the process enough for
// its files and its links to replicas. A port has the lower of its setting and its room.
import { readFileSync } from "node:fs";
import type { ReplicaSettings } from "./replica-settings.ts";

/** The open-file limit of this process; infinity if it has none, or if the system has no `/proc`. */
function openFilesMax(): number {
  try {
    const limit = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
    return limit === null ? Number.POSITIVE_INFINITY : Number(limit[1]);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** The number of file descriptors that are reserved for the store, the signer, peers, HTTP and handshakes. */
const RESERVED_FILES = 3_072;

/** The descriptors that others can make a replica use. */
export function replicaRoom(
  clientConnectionsMax: number,
  filesMax: number = openFilesMax(),
): Record<"clients" | "clientHandshakes" | "meshHandshakes" | "http" | "status" | "relays", number> {
  const clients = Math.min(
    clientConnectionsMax,
    Math.max(filesMax - RESERVED_FILES, Math.floor(filesMax / 2)),
  );
  const part = (fraction: number): number => Math.floor(fraction * (filesMax - clients));
  return {
    clients,
    clientHandshakes: part(1 / 8),
    meshHandshakes: part(1 / 8),
    http: part(1 / 3),
    status: part(1 / 16),
    relays: part(1 / 6),
  };
}

/** As {@link replicaRoom}. If the settings show that the gateway serves pages, relays get half of both rooms. */
export function clientsAndRelaysRoom(
  settings: Pick<ReplicaSettings, "limits" | "origins" | "hostNames" | "trustedProxies">,
  filesMax: number = openFilesMax(),
): Record<"clients" | "relays", number> {
  const { limits, origins, hostNames = [], trustedProxies = [] } = settings;
  const { clients, relays, http } = replicaRoom(limits.clientConnectionsMax, filesMax);
  const servesPages = origins.length + hostNames.length + trustedProxies.length > 0;
  if (!servesPages || relays >= clients) return { clients, relays };
  // The HTTP port's setting is usually far below its room.
  const both = clients + relays + Math.max(0, http - limits.httpConnectionsMax);
  const left = Math.min(clients, Math.ceil(both / 2));
  return { clients: left, relays: both - left };
}

/** The descriptors that others can make `destiny gateway` use. */
export function gatewayRoom(
  servesEtcd: boolean,
  filesMax: number = openFilesMax(),
): Record<"etcd" | "etcdHandshakes" | "http" | "httpHandshakes" | "probes" | "relays", number> {
  const part = (fraction: number): number => Math.floor(fraction * filesMax);
  const both = { probes: part(0.03), relays: part(0.05) };
  return servesEtcd
    ? { etcd: part(0.42), etcdHandshakes: part(0.12), http: part(0.21), httpHandshakes: part(0.06), ...both }
    : { etcd: 0, etcdHandshakes: 0, http: part(0.63), httpHandshakes: part(0.18), ...both };
}

interface HandshakeLimits {
  readonly pendingMax: number;
  readonly pendingPerAddressMax: number;
}

/** Lowers the limits of handshakes to a room, of which one address gets half at most. */
export function handshakesWithin(room: number, wanted: HandshakeLimits): HandshakeLimits {
  return {
    pendingMax: Math.min(wanted.pendingMax, room),
    pendingPerAddressMax: Math.min(wanted.pendingPerAddressMax, Math.ceil(room / 2)),
  };
}
