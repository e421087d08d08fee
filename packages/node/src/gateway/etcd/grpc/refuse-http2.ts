import { constants, createServer, type IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { TLS_ADVICE } from "../../http/refuse-connection.ts";
import { Status } from "../errors.ts";

const SMALL_SESSION = {
  settings: { maxConcurrentStreams: 16, maxHeaderListSize: 16_384 },
  maxSessionMemory: 1,
};

/** Whether a request of HTTP/2 is a call of gRPC. */
export function isGrpc(headers: IncomingHttpHeaders): boolean {
  return (
    headers[":method"] === "POST" && /^application\/grpc(\+proto|;|$)/i.test(headers["content-type"] ?? "")
  );
}

/** Ends a connection that is above a limit, and names the limit. */
export function refuseSession(socket: Socket, limit: string): void {
  const server = createServer(SMALL_SESSION).on("session", (session) => {
    session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from(limit));
    session.on("stream", (stream) => stream.on("error", () => undefined));
    // Node throws if a session is destroyed before it has taken the bytes that its socket has buffered.
    setImmediate(() => session.destroy());
  });
  server.emit("connection", socket);
}

/** Tells a client without TLS what to do. The advice is a call's status, because gRPC's clients retry a closed connection silently. */
export function refusePlainSession(socket: Socket): void {
  const server = createServer(SMALL_SESSION).on("stream", (stream, headers) => {
    stream.on("error", () => undefined);
    if (stream.destroyed || stream.closed) return;
    const status = { "grpc-status": `${Status.FailedPrecondition}`, "grpc-message": TLS_ADVICE };
    const head = isGrpc(headers)
      ? { ":status": 200, "content-type": "application/grpc" }
      : { ":status": 400 };
    stream.respond({ ...head, ...status }, { endStream: true });
  });
  server.emit("connection", socket);
}
