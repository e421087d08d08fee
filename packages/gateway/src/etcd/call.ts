import type { IncomingHttpHeaders } from "node:http2";
import type { AddressQuotas } from "../http/address-quotas.ts";
import { etcdError, type GrpcError } from "./errors.ts";
import { GRPC_LIMITS } from "./limits.ts";

/** What a method knows of its call, which has come over gRPC or as JSON. */
export interface Call {
  /** The headers under their names in gRPC. */
  readonly headers: IncomingHttpHeaders;
  readonly address: string;
  /** The address at which the client has reached the gateway. */
  readonly localAddress: { readonly host: string; readonly port: number };
  /** Whether the client wants the call to end while the cluster has no quorum. */
  readonly requiresLeader: boolean;
  /** Whether the response is complete, or the client has gone. */
  readonly isOver: boolean;
  /** The status of gRPC with which the gateway has ended the call. */
  readonly status: number | undefined;
  /** Calls `listener` once when the call has closed, or at once if it is closed. */
  onClose(listener: () => void): void;
  /**
   * Counts bytes against the address's quota until the call closes. Throws a {@link GrpcError} if they exceed
   * the quota.
   */
  hold(bytes: number): void;
  /** Resolves when the client has read enough of the responses, or has gone. */
  drained(): Promise<void> | undefined;
  /** Ends the call with an error, or a streaming call without one. */
  end(error?: GrpcError): void;
}

/** Sends one response of a stream, and resolves when the client has read enough of the responses, or has gone. */
export type Send = (response: object) => Promise<void>;

/** A signal that aborts when the call closes. */
export function closingOf(call: Call): AbortSignal {
  const closed = new AbortController();
  call.onClose(() => closed.abort());
  return closed.signal;
}

/** Counts bytes against an address's quota, and returns the function that frees them. Throws a {@link GrpcError}. */
export function takeBytes(held: AddressQuotas, address: string, bytes: number): () => void {
  if (held.hasRoom(address, bytes)) return held.take(address, bytes);
  throw etcdError(
    "busy",
    `this address has reached its share of ${GRPC_LIMITS.heldBytesMax} bytes under way`,
  );
}

/** Node joins the values of a repeated header, and etcd reads the first. */
export function firstOf(values: string | string[] | undefined): string | undefined {
  return values?.toString().split(", ", 1)[0];
}
