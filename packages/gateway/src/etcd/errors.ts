import { RefusedError } from "@destiny/client/client-errors";
import { httpErrorOf } from "../http/http-error.ts";

/** The status codes of gRPC that the gateway uses. */
export const Status = {
  Unknown: 2,
  InvalidArgument: 3,
  NotFound: 5,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  OutOfRange: 11,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  Unauthenticated: 16,
} as const;

/** Ends a call with a status of gRPC. */
export class GrpcError extends Error {
  override readonly name = "GrpcError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** etcd's errors. Clients recognise an error by its text. */
const ETCD_ERRORS = {
  "empty key": ["InvalidArgument", "key is not provided"],
  "key not found": ["InvalidArgument", "key not found"],
  "value provided": ["InvalidArgument", "value is provided"],
  "lease provided": ["InvalidArgument", "lease is provided"],
  "too many operations": ["InvalidArgument", "too many operations in txn request"],
  "duplicate key": ["InvalidArgument", "duplicate key given in txn request"],
  "invalid sort": ["InvalidArgument", "invalid sort option"],
  "too large": ["InvalidArgument", "request is too large"],
  compacted: ["OutOfRange", "mvcc: required revision has been compacted"],
  "future revision": ["OutOfRange", "mvcc: required revision is a future revision"],
  "lease not found": ["NotFound", "requested lease not found"],
  "lease exists": ["FailedPrecondition", "lease already exists"],
  "long lease": ["OutOfRange", "too large lease TTL"],
  denied: ["PermissionDenied", "permission denied"],
  "no token": ["InvalidArgument", "user name is empty"],
  "wrong token": ["Unauthenticated", "invalid auth token"],
  "wrong password": ["InvalidArgument", "authentication failed, invalid user ID or password"],
  "no authentication": ["FailedPrecondition", "authentication is not enabled"],
  "no space": ["ResourceExhausted", "mvcc: database space exceeded"],
  busy: ["ResourceExhausted", "too many requests"],
  "timed out": ["Unavailable", "request timed out"],
  "no leader": ["Unavailable", "no leader"],
  stopped: ["Unavailable", "server stopped"],
  "not capable": ["Unimplemented", "not capable"],
} as const;

/** One of etcd's errors. `reason` is appended where the error comes from a difference to etcd. */
export function etcdError(name: keyof typeof ETCD_ERRORS, reason?: string): GrpcError {
  const [status, text] = ETCD_ERRORS[name];
  return new GrpcError(Status[status], `etcdserver: ${text}${reason === undefined ? "" : `: ${reason}`}`);
}

/** Maps the error of a failed call to a status; undefined if the error is unexpected. */
export function grpcErrorOf(error: unknown): GrpcError | undefined {
  if (error instanceof GrpcError) return error;
  const known = httpErrorOf(error);
  if (known === undefined) return undefined;
  const { status, code, message } = known;
  if (status === 403) return etcdError("denied");
  if (error instanceof RefusedError && status === 413) return etcdError("too large");
  if ([413, 422].includes(status)) return etcdError("too large", message);
  if (status === 501) return etcdError("not capable", message);
  if (status === 504) return etcdError("timed out");
  if (status === 507) return etcdError("no space");
  if (code === "no-such-lease") return etcdError("lease not found");
  if (code === "busy") return etcdError("busy");
  return new GrpcError(status === 503 ? Status.Unavailable : Status.Unknown, message);
}
