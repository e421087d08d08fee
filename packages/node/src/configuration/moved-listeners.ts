import { isIP } from "node:net";
import type { GenesisReplica, HostPort } from "../genesis/genesis.ts";
import { ANY_HOST } from "../network/listen.ts";
import { isLoopback } from "./addresses.ts";
import type { ListenAddresses } from "./replica-settings.ts";

/**
 * Where a member listens after its moves. `entries` are the member's entries in the epochs so far, oldest first. A host or port in
 * `replica.json` that equals the one of an earlier entry follows the move. Any other value is the operator's choice, and stays.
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
