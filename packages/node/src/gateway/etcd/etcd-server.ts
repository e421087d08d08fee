import { formatAddress } from "@destiny/signer/connection/address";
import { AddressShares } from "../http/address-shares.ts";
import type { BearerToken } from "../http/bearer-token.ts";
import { etcdError } from "./errors.ts";
import { type EtcdContext, EtcdStore } from "./etcd-store.ts";
import type { GrpcCall } from "./grpc-call.ts";
import { type CallStream, type GrpcMethod, GrpcServer, type GrpcServerOptions } from "./grpc-server.ts";
import { KvService } from "./kv-service.ts";
import { LeaseService } from "./lease-service.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { LockService } from "./lock-service.ts";
import type { WatchRequest } from "./messages.ts";
import { QuorumProbe } from "./quorum-probe.ts";
import { messageType } from "./schema.ts";
import { WatchFeeds } from "./watch-feeds.ts";
import { WatchStream } from "./watch-stream.ts";

/** The version of etcd whose answers the gateway gives. */
const ETCD_VERSION = "3.4.23";
/** etcd's default interval of progress notifications: ten minutes. */
const PROGRESS_MILLIS = 600_000;
const PACKAGE = "/etcdserverpb.";
/** These methods need no token. etcdctl lists the members before it authenticates. */
const OPEN_PATHS = [`${PACKAGE}Auth/Authenticate`, `${PACKAGE}Cluster/MemberList`];

export interface EtcdServerOptions extends EtcdContext, Omit<GrpcServerOptions, "route"> {
  /** The token that calls must have. Clients get it from `Authenticate`, with the token as any user's password. */
  readonly token?: BearerToken | undefined;
  readonly progressMillis?: number;
}

/** Serves etcd's v3 API (docs/etcd.md). Rejects with `ConfigurationError` if it cannot listen. */
export function openEtcdServer(options: EtcdServerOptions): Promise<GrpcServer> {
  const store = new EtcdStore(options);
  const named = Object.entries({ ...dataMethods(store, options), ...clusterMethods(store, options) });
  const methods = new Map(
    named.map(([name, method]) => [name.startsWith("/") ? name : PACKAGE + name, method]),
  );
  const route = (call: GrpcCall): GrpcMethod => {
    const path = call.headers[":path"] ?? "";
    if (options.token !== undefined && !OPEN_PATHS.includes(path)) checkToken(call, options.token);
    const method = methods.get(path);
    if (method === undefined)
      throw etcdError("not capable", `the gateway has no method ${path.slice(0, 100)}`);
    return method;
  };
  return GrpcServer.open({ ...options, route });
}

function dataMethods(
  store: EtcdStore,
  { progressMillis = PROGRESS_MILLIS, unexpected }: EtcdServerOptions,
): Record<string, GrpcMethod> {
  const [kv, leases] = [new KvService(store), new LeaseService(store)];
  const watching = {
    store,
    feeds: new WatchFeeds(store),
    quorum: new QuorumProbe(store),
    places: new AddressShares(GRPC_LIMITS.watchesMax),
    progressMillis,
    unexpected,
  };
  const watch = (stream: CallStream<WatchRequest>): Promise<void> => new WatchStream(stream, watching).run();
  const locks = new LockService({ ...watching, places: new AddressShares(GRPC_LIMITS.waitersMax) });
  return {
    "/v3lockpb.Lock/Lock": unary("LockRequest", "LockResponse", locks.lock.bind(locks)),
    "/v3lockpb.Lock/Unlock": unary("UnlockRequest", "HeaderResponse", locks.unlock.bind(locks)),
    "KV/Range": unary("RangeRequest", "RangeResponse", kv.range.bind(kv)),
    "KV/Put": unary("PutRequest", "PutResponse", kv.put.bind(kv)),
    "KV/DeleteRange": unary("DeleteRequest", "DeleteResponse", kv.deleteRange.bind(kv)),
    "KV/Txn": unary("TxnRequest", "TxnResponse", kv.txn.bind(kv)),
    "KV/Compact": unary("CompactRequest", "HeaderResponse", kv.compact.bind(kv)),
    "Watch/Watch": streaming("WatchRequest", "WatchResponse", watch),
    "Lease/LeaseGrant": unary("GrantRequest", "LeaseResponse", leases.grant.bind(leases)),
    "Lease/LeaseRevoke": unary("LeaseRequest", "HeaderResponse", leases.revoke.bind(leases)),
    "Lease/LeaseKeepAlive": streaming("LeaseRequest", "LeaseResponse", leases.keepAlive.bind(leases)),
    "Lease/LeaseTimeToLive": unary("LeaseRequest", "LeaseResponse", leases.timeToLive.bind(leases)),
    "Lease/LeaseLeases": unary("Empty", "LeasesResponse", leases.leases.bind(leases)),
  };
}

/** The gateway shows itself as the only member and the leader, so a client that follows the list of members stays with the gateway. */
function clusterMethods(store: EtcdStore, { token }: EtcdServerOptions): Record<string, GrpcMethod> {
  const { id } = store;
  return {
    "Cluster/MemberList": unary("Empty", "MembersResponse", async (_, call) => ({
      header: store.header(0),
      members: [{ id, name: "destiny-gateway", clientUrls: [`http://${endpointOf(call)}`] }],
    })),
    "Maintenance/Status": unary("Empty", "StatusResponse", async () => {
      const revision = await store.revision();
      const raft = { raftIndex: revision, raftAppliedIndex: revision, raftTerm: 1 };
      return { header: store.header(revision), version: ETCD_VERSION, leader: id, ...raft };
    }),
    "Maintenance/Alarm": unary("AlarmRequest", "HeaderResponse", async ({ action }: { action: number }) => {
      if (action !== 0) throw etcdError("not capable", "the store has no alarms");
      return { header: store.header(await store.revision()) };
    }),
    "Auth/Authenticate": unary(
      "AuthenticateRequest",
      "AuthenticateResponse",
      async ({ password }: { password: string }) => {
        if (token === undefined) throw etcdError("no authentication");
        if (!token.matches(password)) throw etcdError("wrong password");
        return { header: store.header(0), token: password };
      },
    ),
  };
}

/** etcd's clients send the header `token`. The header `authorization` works as it does over HTTP. */
function checkToken(call: GrpcCall, token: BearerToken): void {
  const { headers } = call;
  const given = headers["token"]?.toString() ?? headers.authorization?.replace(/^bearer +/i, "");
  if (given === undefined)
    throw etcdError("no token", "give any user name, with the gateway's token as the password");
  if (!token.matches(given)) throw etcdError("wrong token");
  // Of all calls, only these two streams have no end of their own.
  if (/\/(Watch|LeaseKeepAlive)$/.test(headers[":path"] ?? ""))
    call.onClose(token.onRevoked(given, () => call.end(etcdError("wrong token"))));
}

/** The name by which the client has reached the gateway, which also works through a forwarded port. Some clients send none. */
function endpointOf(call: GrpcCall): string {
  const authority = call.headers[":authority"] ?? "";
  if (/^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(authority)) return authority;
  const { host, port } = call.localAddress;
  return formatAddress({ host: host.replace(/^::ffff:(?=\d+\.)/, ""), port });
}

function unary(
  request: string,
  response: string,
  handler: (request: never, call: GrpcCall) => Promise<object>,
): GrpcMethod {
  return { request: messageType(request), response: messageType(response), unary: handler };
}

function streaming(
  request: string,
  response: string,
  handler: (stream: CallStream<never>) => Promise<void>,
): GrpcMethod {
  return { request: messageType(request), response: messageType(response), streaming: handler };
}
