import { isIP } from "node:net";
import { ANY_HOST } from "@destiny/system/network/listen";
import { isLoopback } from "@destiny/system/network/loopback";
import type { GenesisReplica, HostPort } from "../genesis/genesis.ts";
import type { ListenAddresses } from "./replica-settings.ts";

/**
 * The addresses at which a member listens, after the changes that have moved it. `listen` is from
 * `replica.json`, and `entries` are the member's entries in all epochs so far, oldest first. A host or port
 * that equals the one in an earlier entry is replaced by the newest one. Any other value was chosen by the
 * operator, and stays.
 */
export function listenAfterMoves(
  listen: ListenAddresses,
  entries: readonly GenesisReplica[],
): ListenAddresses {
  const moved = (at: HostPort, field: keyof ListenAddresses): HostPort => {
    const described = entries.flatMap((entry) => entry[field] ?? []);
    const now = entries.at(-1)?.[field] ?? null;
    if (now === null) return at;
    const hasHostMoved = at.host !== now.host && described.some(({ host }) => host === at.host);
    const ownHost = isIP(now.host) === 0 ? ANY_HOST : now.host;
    return {
      host: hasHostMoved ? ownHost : at.host,
      port: described.some(({ port }) => port === at.port) ? now.port : at.port,
    };
  };
  // The HTTP listeners keep a loopback host, because a move must not open the gateway to other machines.
  const http = (at: HostPort | null, field: "http" | "status"): HostPort | null => {
    if (at === null) return null;
    const next = moved(at, field);
    return isLoopback(at.host) && !isLoopback(next.host) ? { host: at.host, port: next.port } : next;
  };
  return {
    mesh: moved(listen.mesh, "mesh"),
    client: moved(listen.client, "client"),
    http: http(listen.http, "http"),
    status: http(listen.status, "status"),
  };
}
