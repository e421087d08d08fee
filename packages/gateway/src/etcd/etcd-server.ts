import { bareToken, hasTokenCharacters } from "@destiny/client/token-text";
import { AddressQuotas } from "../http/address-quotas.ts";
import type { BearerToken } from "../http/bearer-token.ts";
import type { Call, Send } from "./call.ts";
import type { CallType } from "./call-metrics.ts";
import { ElectionService } from "./election-service.ts";
import { etcdError, GrpcError, Status } from "./errors.ts";
import { type EtcdContext, EtcdStore } from "./etcd-store.ts";
import { type CallStream, type GrpcMethod, GrpcServer, type GrpcServerOptions } from "./grpc/grpc-server.ts";
import { HealthService } from "./health-service.ts";
import { JsonApi } from "./json/json-api.ts";
import { KvService } from "./kv-service.ts";
import { LeaseService } from "./lease-service.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { LockService } from "./lock-service.ts";
import { MaintenanceService } from "./maintenance-service.ts";
import { type MemberOptions, memberList } from "./member-list.ts";
import type { WatchRequest } from "./messages.ts";
import { grpcPathOf, refusalOf } from "./method-names.ts";
import { EtcdMetrics } from "./metrics.ts";
import { messageType } from "./schema.ts";
import { OpenStreams } from "./watch/open-streams.ts";
import { createWatchSettings } from "./watch/watch-settings.ts";
import { type WatchSettings, WatchStream } from "./watch/watch-stream.ts";

/** These methods need no token. etcdctl lists the members before it authenticates. */
const OPEN_PATHS = [
  "Auth/Authenticate",
  "Auth/AuthStatus",
  "Cluster/MemberList",
  "Health/Check",
  "Health/Watch",
].map(grpcPathOf);

export interface EtcdServerOptions
  extends EtcdContext,
    MemberOptions,
    Omit<GrpcServerOptions, "route" | "http1"> {
  /**
   * The token that calls must have. Clients get it from `Authenticate`, with the token as any user's
   * password.
   */
  readonly token?: BearerToken | undefined;
  /** How often a watch without events gets the store's revision, if it has asked for that. */
  readonly progressMillis?: number | undefined;
  /** The body of `/metrics`, if it has more than this server's metrics. */
  readonly allMetrics?: () => Promise<string>;
}

/** The server, with the parts that the gateway's other ports use too. */
export type EtcdServer = GrpcServer & { readonly health: HealthService; readonly metrics: EtcdMetrics };

/** A method, with its type in metrics. */
type Method = GrpcMethod & { readonly type: CallType };

/** Serves etcd's v3 API (docs/etcd.md). Rejects with `ConfigurationError` if it cannot listen. */
export async function openEtcdServer(options: EtcdServerOptions): Promise<EtcdServer> {
  const store = new EtcdStore(options);
  const maintenance = new MaintenanceService(store);
  const health = new HealthService(store, maintenance);
  const streams = new OpenStreams(store.timing, options.progressMillis);
  const metrics = new EtcdMetrics({ store, health, streams });
  const named = Object.entries({
    ...dataMethods(store, streams, options),
    ...clusterMethods(store, options),
    "Maintenance/Status": unary("Empty", "StatusResponse", maintenance.status.bind(maintenance)),
    "Maintenance/Alarm": unary("AlarmRequest", "AlarmResponse", maintenance.alarm.bind(maintenance)),
    "Health/Check": unary("HealthRequest", "HealthResponse", health.check.bind(health)),
    "Health/Watch": serverStreaming("HealthRequest", "HealthResponse", health.watch.bind(health)),
  });
  const methods = new Map(named.map(([name, method]) => [grpcPathOf(name), method]));
  for (const [path, { type }] of methods) metrics.calls.add(path, type);
  const authorize = (call: Call, path: string): void => {
    // A refused call counts too.
    metrics.calls.follow(call, path);
    if (options.token !== undefined && !OPEN_PATHS.includes(path)) checkToken(call, path, options.token);
  };
  const route = (call: Call): GrpcMethod => {
    const path = call.headers[":path"] ?? "";
    authorize(call, path);
    const method = methods.get(path);
    if (method === undefined)
      throw refusalOf(path) ?? etcdError("not capable", `the gateway has no method ${path.slice(0, 100)}`);
    return method;
  };
  const json = new JsonApi({
    ...options,
    methods,
    authorize,
    health,
    metrics: options.allMetrics ?? (() => metrics.text()),
  });
  const server = await GrpcServer.open({ ...options, route, http1: json.handle.bind(json) });
  return Object.assign(server, { health, metrics });
}

function dataMethods(
  store: EtcdStore,
  streams: OpenStreams,
  { unexpected }: EtcdServerOptions,
): Record<string, Method> {
  const kv = new KvService(store);
  const leases = new LeaseService(store);
  const watching = createWatchSettings(store, streams, unexpected);
  const watch = (stream: CallStream<WatchRequest>): Promise<void> => new WatchStream(stream, watching).run();
  return {
    ...queueMethods({ ...watching, places: new AddressQuotas(GRPC_LIMITS.waitersMax) }),
    "KV/Range": unary("RangeRequest", "RangeResponse", kv.range.bind(kv)),
    "KV/RangeStream": serverStreaming("RangeRequest", "RangeStreamResponse", kv.rangeStream.bind(kv)),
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

function queueMethods(settings: WatchSettings): Record<string, Method> {
  const locks = new LockService(settings);
  const elections = new ElectionService(settings);
  return {
    "Lock/Lock": unary("LockRequest", "LockResponse", locks.lock.bind(locks)),
    "Lock/Unlock": unary("UnlockRequest", "HeaderResponse", locks.unlock.bind(locks)),
    "Election/Campaign": unary("CampaignRequest", "CampaignResponse", elections.campaign.bind(elections)),
    "Election/Proclaim": unary("ProclaimRequest", "HeaderResponse", elections.proclaim.bind(elections)),
    "Election/Resign": unary("ResignRequest", "HeaderResponse", elections.resign.bind(elections)),
    "Election/Leader": unary("LeaderRequest", "LeaderResponse", elections.leader.bind(elections)),
    "Election/Observe": serverStreaming("LeaderRequest", "LeaderResponse", elections.observe.bind(elections)),
  };
}

function clusterMethods(store: EtcdStore, options: EtcdServerOptions): Record<string, Method> {
  const { token, tls } = options;
  const scheme = tls === undefined ? "http" : "https";
  return {
    "Cluster/MemberList": unary("Empty", "MembersResponse", memberList(store, scheme, options)),
    "Auth/AuthStatus": unary("Empty", "AuthStatusResponse", async () => ({
      header: store.header(0),
      enabled: token !== undefined,
    })),
    "Auth/Authenticate": unary(
      "AuthenticateRequest",
      "AuthenticateResponse",
      async ({ password }: { password: string }) => {
        if (token === undefined) throw etcdError("no authentication");
        if (!token.matches(password)) throw etcdError("wrong password");
        // The password may be a line of the token file, and a header cannot have a line's end.
        return {
          header: store.header(0),
          token: hasTokenCharacters(password) ? password : bareToken(password),
        };
      },
    ),
  };
}

/**
 * etcd's clients send the header `token`, or `authorization` with JSON. They authenticate again at the exact
 * texts of these errors.
 */
function checkToken(call: Call, path: string, token: BearerToken): void {
  const { headers } = call;
  const given = headers["token"]?.toString() ?? headers.authorization?.replace(/^bearer +/i, "");
  if (given === undefined) throw etcdError("no token");
  if (!token.matches(given)) throw etcdError("wrong token");
  // Of all calls, only these streams have no end of their own.
  if (/\/(Watch|LeaseKeepAlive|Observe)$/.test(path))
    call.onClose(token.onRevoked(given, () => call.end(etcdError("wrong token"))));
}

function unary(
  request: string,
  response: string,
  handler: (request: never, call: Call) => Promise<object>,
): Method {
  return { request: messageType(request), response: messageType(response), unary: handler, type: "unary" };
}

function streaming(
  request: string,
  response: string,
  handler: (stream: CallStream<never>) => Promise<void>,
): Method {
  return {
    request: messageType(request),
    response: messageType(response),
    streaming: handler,
    type: "bidi_stream",
  };
}

/** A method with one request and a stream of responses. */
function serverStreaming(
  request: string,
  response: string,
  handler: (request: never, call: Call, send: Send) => Promise<void>,
): Method {
  const method = streaming(request, response, async ({ call, requests, send }) => {
    const given: unknown[] = [];
    for await (const each of requests) if (given.push(each) > 1) break;
    if (given.length !== 1) throw new GrpcError(Status.InvalidArgument, "the method takes one request");
    await handler(given[0] as never, call, async (each) => {
      await send(each);
      await call.drained();
    });
  });
  return { ...method, type: "server_stream" };
}
