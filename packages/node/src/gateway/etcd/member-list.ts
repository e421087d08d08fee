import { formatAddress } from "@destiny/signer/connection/address";
import type { Call } from "./call.ts";
import type { EtcdStore } from "./etcd-store.ts";

export interface MemberOptions {
  /** The URLs of all gateways that can replace each other. */
  readonly clientUrls?: readonly string[] | undefined;
  readonly warn?: (message: string) => void;
}

/**
 * etcd's method `MemberList`. All gateways together are one member, which is the leader and has a URL for each
 * gateway (docs/adr/etcd-api.md).
 */
export function memberList(
  store: EtcdStore,
  scheme: string,
  { clientUrls, warn }: MemberOptions,
): (request: unknown, call: Call) => Promise<object> {
  let mustWarn = clientUrls === undefined;
  return async (_, call) => {
    if (mustWarn)
      warn?.(
        "a client has asked for etcd's members, and may now use only this gateway: name all gateways with --advertise-client-urls",
      );
    mustWarn = false;
    return {
      header: store.header(0),
      members: [
        {
          id: store.id,
          name: "destiny-gateway",
          clientUrls: clientUrls ?? [`${scheme}://${endpointOf(call)}`],
        },
      ],
    };
  };
}

/**
 * The name by which the client has reached the gateway, which also works through a forwarded port. Some
 * clients send none.
 */
function endpointOf(call: Call): string {
  const authority = call.headers[":authority"] ?? "";
  if (/^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(authority)) return authority;
  const { host, port } = call.localAddress;
  return formatAddress({ host: host.replace(/^::ffff:(?=\d+\.)/, ""), port });
}
