import protobuf from "protobufjs";

/**
 * The messages of etcd's v3 API that the gateway reads or writes, with etcd's field numbers. No field is
 * `optional`, because some clients send a field's default and others leave it out, with the same meaning.
 */
const SCHEMA = `syntax = "proto3";
enum SortOrder { NONE = 0; ASCEND = 1; DESCEND = 2; }
enum SortTarget { KEY = 0; VERSION = 1; CREATE = 2; MOD = 3; VALUE = 4; }
enum WatchFilter { NOPUT = 0; NODELETE = 1; }
enum EventType { PUT = 0; DELETE = 1; }

message Header { uint64 clusterId = 1; uint64 memberId = 2; int64 revision = 3; uint64 raftTerm = 4; }
message KeyValue {
  bytes key = 1; int64 createRevision = 2; int64 modRevision = 3; int64 version = 4; bytes value = 5; int64 lease = 6;
}
message Empty {}
message HeaderResponse { Header header = 1; }

message RangeRequest {
  bytes key = 1; bytes rangeEnd = 2; int64 limit = 3; int64 revision = 4; SortOrder sortOrder = 5; SortTarget sortTarget = 6;
  bool keysOnly = 8; bool countOnly = 9;
  int64 minModRevision = 10; int64 maxModRevision = 11; int64 minCreateRevision = 12; int64 maxCreateRevision = 13;
}
message RangeResponse { Header header = 1; repeated KeyValue kvs = 2; bool more = 3; int64 count = 4; }
message RangeStreamResponse { RangeResponse rangeResponse = 1; }
message PutRequest {
  bytes key = 1; bytes value = 2; int64 lease = 3; bool prevKv = 4; bool ignoreValue = 5; bool ignoreLease = 6;
}
message PutResponse { Header header = 1; KeyValue prevKv = 2; }
message DeleteRequest { bytes key = 1; bytes rangeEnd = 2; bool prevKv = 3; }
message DeleteResponse { Header header = 1; int64 deleted = 2; repeated KeyValue prevKvs = 3; }
message Compare {
  enum Result { EQUAL = 0; GREATER = 1; LESS = 2; NOT_EQUAL = 3; }
  enum Target { VERSION = 0; CREATE = 1; MOD = 2; VALUE = 3; LEASE = 4; }
  Result result = 1; Target target = 2; bytes key = 3; bytes rangeEnd = 64;
  oneof operand { int64 version = 4; int64 createRevision = 5; int64 modRevision = 6; bytes value = 7; int64 lease = 8; }
}
message RequestOp {
  oneof request { RangeRequest range = 1; PutRequest put = 2; DeleteRequest delete = 3; TxnRequest txn = 4; }
}
message ResponseOp {
  oneof response { RangeResponse range = 1; PutResponse put = 2; DeleteResponse delete = 3; TxnResponse txn = 4; }
}
message TxnRequest { repeated Compare compare = 1; repeated RequestOp success = 2; repeated RequestOp failure = 3; }
message TxnResponse { Header header = 1; bool succeeded = 2; repeated ResponseOp responses = 3; }
message CompactRequest { int64 revision = 1; }

message WatchCreate {
  bytes key = 1; bytes rangeEnd = 2; int64 startRevision = 3; bool progressNotify = 4; repeated WatchFilter filters = 5;
  bool prevKv = 6; int64 watchId = 7; bool fragment = 8;
}
message WatchCancel { int64 watchId = 1; }
message WatchRequest { oneof request { WatchCreate create = 1; WatchCancel cancel = 2; Empty progress = 3; } }
message Event { EventType type = 1; KeyValue kv = 2; KeyValue prevKv = 3; }
message WatchResponse {
  Header header = 1; int64 watchId = 2; bool created = 3; bool canceled = 4; int64 compactRevision = 5;
  string cancelReason = 6; bool fragment = 7; repeated Event events = 11;
}

message GrantRequest { int64 ttl = 1; int64 id = 2; }
message LeaseRequest { int64 id = 1; bool keys = 2; }
message LeaseResponse { Header header = 1; int64 id = 2; int64 ttl = 3; int64 grantedTtl = 4; repeated bytes keys = 5; }
message LeaseStatus { int64 id = 1; }
message LeasesResponse { Header header = 1; repeated LeaseStatus leases = 2; }

message LockRequest { bytes name = 1; int64 lease = 2; }
message LockResponse { Header header = 1; bytes key = 2; }
message UnlockRequest { bytes key = 1; }

message LeaderKey { bytes name = 1; bytes key = 2; int64 rev = 3; int64 lease = 4; }
message CampaignRequest { bytes name = 1; int64 lease = 2; bytes value = 3; }
message CampaignResponse { Header header = 1; LeaderKey leader = 2; }
message ProclaimRequest { LeaderKey leader = 1; bytes value = 2; }
message ResignRequest { LeaderKey leader = 1; }
message LeaderRequest { bytes name = 1; }
message LeaderResponse { Header header = 1; KeyValue kv = 2; }

message Member { uint64 id = 1; string name = 2; repeated string clientUrls = 4; }
message MembersResponse { Header header = 1; repeated Member members = 2; }
message DowngradeInfo { bool enabled = 1; }
message StatusResponse {
  Header header = 1; string version = 2; uint64 leader = 4; uint64 raftIndex = 5; uint64 raftTerm = 6; uint64 raftAppliedIndex = 7;
  int64 dbSize = 3; repeated string errors = 8; int64 dbSizeInUse = 9; string storageVersion = 11; int64 dbSizeQuota = 12;
  DowngradeInfo downgradeInfo = 13;
}
message Alarm { enum Type { NONE = 0; NOSPACE = 1; CORRUPT = 2; } uint64 memberId = 1; Type alarm = 2; }
message AlarmRequest { enum Action { GET = 0; ACTIVATE = 1; DEACTIVATE = 2; } Action action = 1; Alarm.Type alarm = 3; }
message AlarmResponse { Header header = 1; repeated Alarm alarms = 2; }
message HealthRequest { string service = 1; }
message HealthResponse { int32 status = 1; }
message AuthStatusResponse { Header header = 1; bool enabled = 2; }
message AuthenticateRequest { string name = 1; string password = 2; }
message AuthenticateResponse { Header header = 1; string token = 2; }
`;

/** etcd's name of a field in JSON is the name above in snake case, except for these fields. */
const JSON_NAMES = new Map([
  ["id", "ID"],
  ["ttl", "TTL"],
  ["grantedTtl", "grantedTTL"],
  ["clientUrls", "clientURLs"],
  ["Alarm.memberId", "memberID"],
  ["RequestOp.range", "request_range"],
  ["RequestOp.put", "request_put"],
  ["RequestOp.delete", "request_delete_range"],
  ["RequestOp.txn", "request_txn"],
  ["ResponseOp.range", "response_range"],
  ["ResponseOp.put", "response_put"],
  ["ResponseOp.delete", "response_delete_range"],
  ["ResponseOp.txn", "response_txn"],
  ["WatchRequest.create", "create_request"],
  ["WatchRequest.cancel", "cancel_request"],
  ["WatchRequest.progress", "progress_request"],
]);

const { root } = protobuf.parse(SCHEMA);
for (const type of root.resolveAll().nestedArray) if (type instanceof protobuf.Type) nameInJson(type);

/** A request may also have a field's name in camel case. Only the status has that form in responses. */
function nameInJson(type: protobuf.Type): void {
  for (const field of type.fieldsArray) {
    const { name } = field;
    const usual = type.name === "StatusResponse" ? name : name.replaceAll(/[A-Z]/g, "_$&").toLowerCase();
    const jsonName = JSON_NAMES.get(`${type.name}.${name}`) ?? JSON_NAMES.get(name) ?? usual;
    Object.assign(field, { jsonName, protoName: protobuf.util.jsonName(jsonName) });
  }
}

/** The codec of the message with this name. */
export function messageType(name: string): protobuf.Type {
  return root.lookupType(name);
}
