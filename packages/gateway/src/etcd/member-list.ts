import { formatAddress } from "@destiny/signer/connection/address";
import type { Call } from "./call.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { SiblingGateways } from "./sibling-gateways.ts";

export interface MemberOptions {
  /** The URLs of all gateways that can replace each other. */
  readonly clientUrls?: readonly string[] | undefined;
  /** Without `clientUrls`, the list has this gateway and these. */
  readonly siblings?: Pick<SiblingGateways, "ports"> | undefined;
  readonly warn?: (message: string) => void;
}

/**
 * etcd's method `MemberList`. All gateways together are one member, which is the leader and has a URL for each
 * gateway (packages/gateway/README.md#members).
 */
export function memberList(
  store: Pick<EtcdStore, "id" | "header">,
  scheme: string,
  { clientUrls, siblings, warn }: MemberOptions,
): (request: unknown, call: Call) => Promise<object> {
  const warnedCounts = new Set<number>();
  const findUrls = async (call: Call): Promise<string[]> => {
    const endpoints = endpointsOf(call, (await siblings?.ports()) ?? []);
    const count = endpoints.length;
    const which = count === 1 ? "this gateway" : `${count} gateways on this machine`;
    if (!warnedCounts.has(count))
      warn?.(
        `a client has asked for etcd's members, and may now use only ${which}: if there are more, name all with --advertise-client-urls`,
      );
    warnedCounts.add(count);
    return endpoints.map((endpoint) => `${scheme}://${endpoint}`);
  };
  return async (_, call) => ({
    header: store.header(0),
    members: [{ id: store.id, name: "destiny-gateway", clientUrls: clientUrls ?? (await findUrls(call)) }],
  });
}

/**
 * The first endpoint is the one that the client has named, which also works through a forwarded port. Some
 * clients name none. The siblings follow only if it is this machine's, because the other ports of a proxy may
 * lead to anybody.
 */
function endpointsOf({ headers, localAddress }: Call, siblingPorts: readonly number[]): string[] {
  const host = localAddress.host.replace(/^::ffff:(?=\d+\.)/, "");
  const authority = headers[":authority"] ?? "";
  const isNamed = /^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(authority);
  const first = isNamed ? authority : formatAddress({ host, port: localAddress.port });
  for (const name of host === "127.0.0.1" || host === "::1" ? [host, "localhost"] : [host]) {
    // Go's client may name its first endpoint at all of them.
    const all = new Set(siblingPorts.map((port) => formatAddress({ host: name, port })));
    all.add(formatAddress({ host: name, port: localAddress.port }));
    if (all.delete(first.toLowerCase())) return [first, ...all];
  }
  return [first];
}
