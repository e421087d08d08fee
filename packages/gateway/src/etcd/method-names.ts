import { etcdError, type GrpcError } from "./errors.ts";

/** The package of each service that is not in `etcdserverpb`. */
const PACKAGES = new Map([
  ["Lock", "v3lockpb"],
  ["Election", "v3electionpb"],
  ["Health", "grpc.health.v1"],
]);

/** Clients for etcd 3.3 and earlier use the longer prefixes, and so does etcd3gw 2.0 by default. */
const JSON_PATH = /^\/v3(?:alpha|beta)?\/(?:kv\/(?=lease\/))?(.+)$/;

/** The method at each path of the JSON API. */
const JSON_METHODS = new Map([
  ["kv/range", "KV/Range"],
  ["kv/put", "KV/Put"],
  ["kv/deleterange", "KV/DeleteRange"],
  ["kv/txn", "KV/Txn"],
  ["kv/compaction", "KV/Compact"],
  ["watch", "Watch/Watch"],
  ["lease/grant", "Lease/LeaseGrant"],
  ["lease/revoke", "Lease/LeaseRevoke"],
  ["lease/keepalive", "Lease/LeaseKeepAlive"],
  ["lease/timetolive", "Lease/LeaseTimeToLive"],
  ["lease/leases", "Lease/LeaseLeases"],
  ["lock/lock", "Lock/Lock"],
  ["lock/unlock", "Lock/Unlock"],
  ["election/campaign", "Election/Campaign"],
  ["election/proclaim", "Election/Proclaim"],
  ["election/leader", "Election/Leader"],
  ["election/observe", "Election/Observe"],
  ["election/resign", "Election/Resign"],
  ["cluster/member/list", "Cluster/MemberList"],
  ["maintenance/status", "Maintenance/Status"],
  ["maintenance/alarm", "Maintenance/Alarm"],
  ["auth/authenticate", "Auth/Authenticate"],
  ["auth/status", "Auth/AuthStatus"],
]);

/**
 * What replaces the methods that the gateway lacks. A pattern matches the paths of gRPC and of the JSON API.
 */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/member\/?(add|promote)$/i, "add a member with destiny add"],
  [/member\/?remove$/i, "remove a member with destiny remove"],
  [/member\/?update$/i, "change a member's address with destiny move"],
  [/maintenance\/snapshot$/i, "save the state with destiny export, and restore it with destiny init --from"],
  [/maintenance\/defragment$/i, "shrink the files of a stopped replica with destiny compact"],
  [/maintenance\/hash(kv)?$/i, "the replicas compare their states at each checkpoint: see destiny status"],
  [
    /maintenance\/(moveleader|transfer-leadership)$/i,
    "the replicas choose their primaries: see destiny status",
  ],
  [/maintenance\/downgrade$/i, "a cluster keeps its feature level until destiny upgrade raises it"],
  [/auth\/(auth)?(en|dis)able$/i, "demand a password with destiny gateway --token-file"],
  [/auth\/user/i, "clients are keys: admit them with destiny clients"],
  [/auth\/role/i, "grant prefixes to keys with destiny access"],
];

/** The path in gRPC of a method such as `KV/Put`. */
export function grpcPathOf(name: string): string {
  return `/${PACKAGES.get(name.slice(0, name.indexOf("/"))) ?? "etcdserverpb"}.${name}`;
}

/** The path in gRPC of the method at a path of the JSON API. Undefined if the gateway has no such method. */
export function grpcPathOfJson(path: string): string | undefined {
  const name = JSON_METHODS.get(JSON_PATH.exec(path)?.[1] ?? "");
  return name && grpcPathOf(name);
}

/** The refusal of one of etcd's methods that a command of Destiny replaces. Undefined for any other path. */
export function refusalOf(path: string): GrpcError | undefined {
  const found = ADVICE.find(([pattern]) => pattern.test(path));
  return found && etcdError("not capable", found[1]);
}
