import { isUtf8 } from "node:buffer";
import type { EtcdRequest, EtcdStep } from "@destiny/core/key-value/etcd/requests";
import { ETCD_LIMITS } from "@destiny/core/key-value/limits";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { etcdError, GrpcError, Status } from "./errors.ts";

/**
 * The error for a request that the store finds malformed. The gateway has checked the request, so the
 * cluster's feature level is too low.
 */
export function levelErrorOf(request: EtcdRequest): GrpcError {
  const [error] = errorsAtLevel4(request);
  return (
    error ?? etcdError("not capable", "the cluster needs feature level 4, to which destiny upgrade raises it")
  );
}

/** Whether an error says that the cluster does not know a request. */
export function isUnknownRequest(error: unknown): boolean {
  return error instanceof GrpcError && error.status === Status.Unimplemented;
}

function errorsAtLevel4(part: EtcdRequest | EtcdStep): GrpcError[] {
  if (part.type === "lease" && part.chosen !== undefined)
    return [part.request.type === "grant" ? chosenIdError() : etcdError("lease not found")];
  if (part.type === "put" && typeof part.lease === "bigint") return [etcdError("lease not found")];
  if (part.type === "skip")
    return [
      etcdError("not capable", "an import needs feature level 5 (destiny upgrade), and revisions up to 2^46"),
    ];
  if (part.type === "put") return errorsOfPut(part);
  if (part.type === "puts") return part.puts.flatMap(errorsOfPut);
  if (part.type !== "transaction") return [];
  if (part.compare.some((each) => each.target === "value" && each.operand.length > VALUE_BYTES_MAX))
    return [etcdError("too large")];
  if (part.compare.some(({ operand }) => typeof operand === "bigint")) return [chosenIdError()];
  return [...part.success, ...part.failure].flatMap(errorsAtLevel4);
}

function errorsOfPut({ key, value }: { key: Uint8Array; value: Uint8Array | null }): GrpcError[] {
  if (!isUtf8(key)) return [etcdError("not capable", "a key must be text in UTF-8")];
  return key.length + (value?.length ?? 0) > ETCD_LIMITS.entryBytesMax ? [etcdError("too large")] : [];
}

function chosenIdError(): GrpcError {
  return etcdError("not capable", "below feature level 5, the store chooses the id of a lease");
}
