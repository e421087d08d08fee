import type { IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { TLS_ADVICE } from "../../http/refuse-connection.ts";
import { Status } from "../errors.ts";
import { encodeHeaders } from "../http2/header-codec.ts";
import { Http2Connection } from "../http2/http2-connection.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";

const REFUSED_STREAMS_MAX = 16;

/** Whether a request of HTTP/2 is a call of gRPC. */
export function isGrpc(headers: IncomingHttpHeaders): boolean {
  return (
    headers[":method"] === "POST" && /^application\/grpc(\+proto|;|$)/i.test(headers["content-type"] ?? "")
  );
}

/**
 * Tells a client without TLS what to do. The advice is a call's status, because gRPC's clients retry a closed
 * connection silently.
 */
export function refusePlainSession(socket: Socket): void {
  const onStream = (stream: Http2Stream): void => {
    const status = { "grpc-status": `${Status.FailedPrecondition}`, "grpc-message": TLS_ADVICE };
    const head: Record<string, string> = isGrpc(stream.headers)
      ? { ":status": "200", "content-type": "application/grpc" }
      : { ":status": "400" };
    stream.end(encodeHeaders({ ...head, ...status }));
  };
  new Http2Connection(socket, { streamsMax: REFUSED_STREAMS_MAX, onStream });
}
