import { performServerHandshake, type ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import type { AddressQuotas } from "../../http/address-quotas.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { Http2Stream, PIECE_BYTES, STREAM_WINDOW_BYTES } from "./http2-stream.ts";

/** The window of a connection, 16 MiB, fills 1 Gbit/s at a round trip of 100 ms. Those of the streams limit the memory. */
const WINDOW_BYTES = 16_777_216;
/** Node's default, which counts in units of 1,000,000 bytes. */
const SESSION_MEGABYTES = 10;
/**
 * Node ends a connection above 33 resets a second, which a client that cancels its watches exceeds. A reset gains a
 * client nothing here, because a call counts until its work is done.
 */
const RESETS_PER_SECOND = 100_000;

/**
 * Serves HTTP/2 on a connection. Unread requests count in `heldBytes`. `onStream` takes a request when its headers
 * have arrived.
 */
export function serveHttp2(
  socket: Socket,
  streamsMax: number,
  heldBytes: AddressQuotas,
  onStream: (stream: Http2Stream) => void,
): ServerHttp2Session {
  const { headerBytesMax } = GRPC_LIMITS;
  const session = performServerHandshake(socket, {
    settings: {
      maxConcurrentStreams: streamsMax,
      maxHeaderListSize: headerBytesMax,
      initialWindowSize: STREAM_WINDOW_BYTES,
    },
    // Node counts unsent data, and would refuse new streams while the others wait for their client.
    maxSessionMemory: SESSION_MEGABYTES + Math.ceil((streamsMax * (PIECE_BYTES + headerBytesMax)) / 1e6),
    streamResetBurst: RESETS_PER_SECOND,
    streamResetRate: RESETS_PER_SECOND,
    // A value may begin or end with a space, as the copy of a token file may.
    strictFieldWhitespaceValidation: false,
  });
  // An error is the client's, and ends only its connection.
  session.on("error", () => undefined);
  session.on("stream", (stream, headers) => onStream(new Http2Stream(stream, headers, socket, heldBytes)));
  session.once("connect", () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES));
  return session;
}
