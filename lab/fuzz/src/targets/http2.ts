// The server's side of HTTP/2, its headers, and gRPC's framing.
import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { fromHex } from "@destiny/core/wire/hex";
import { GrpcError } from "@destiny/gateway/etcd/errors";
import { GrpcCall } from "@destiny/gateway/etcd/grpc/grpc-call";
import * as frames from "@destiny/gateway/etcd/http2/frames";
import { encodeHeaders, HeaderDecoder } from "@destiny/gateway/etcd/http2/header-codec";
import { Http2Connection } from "@destiny/gateway/etcd/http2/http2-connection";
import type { Http2Stream } from "@destiny/gateway/etcd/http2/http2-stream";
import { messageType } from "@destiny/gateway/etcd/schema";
import { AddressShares } from "@destiny/gateway/http/address-shares";
import { chunksOf, streamsOf } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes } from "../samples.ts";

const { Flag, FrameType, Setting, uint32 } = frames;
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const PUT = messageType("PutRequest");
const HELD_BYTES_MAX = 4 * 2 ** 20;

/** Answers each request with itself. A path that ends with "s" has a stream of requests. */
async function echo(call: GrpcCall): Promise<void> {
  try {
    if (!call.headers[":path"]?.endsWith("s"))
      return await call.respond(PUT, Object(await call.receiveOne(PUT)));
    for await (const request of call.receiveAll(PUT)) await call.send(PUT, Object(request));
    call.end();
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    call.end(error);
  }
}

/** Serves a connection in memory. Every call ends with the connection, and no error is unexpected. */
async function serve(input: Uint8Array): Promise<unknown> {
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  const held = new AddressShares(HELD_BYTES_MAX);
  const calls: Promise<void>[] = [];
  const errors: unknown[] = [];
  const unexpected = (error: unknown): void => void errors.push(error);
  const onStream = (stream: Http2Stream): void =>
    void calls.push(echo(new GrpcCall(stream, "client", held)).catch(unexpected));
  new Http2Connection(socket as Socket, { streamsMax: 4, onStream, unexpected });

  for (const chunk of [PREFACE, ...chunksOf(input)]) socket.push(chunk);
  await setImmediate();
  socket.destroy();
  await Promise.all(calls);
  if (errors.length > 0) throw new Error("the connection has failed unexpectedly", { cause: errors[0] });
  return calls.length > 0 ? calls : null;
}

/** The second decoding uses the table that the first has filled. Accepted headers survive their encoding. */
function readHeaders(input: Uint8Array): unknown {
  const decoder = new HeaderDecoder();
  decoder.decode(Buffer.from(input));
  const headers = decoder.decode(Buffer.from(input));
  if (typeof headers === "string") return null;
  const again = new HeaderDecoder().decode(Buffer.from(encodeHeaders(headers)));
  // An object lists a name such as "1" first, also before the pseudo-headers.
  if (!Object.keys(headers).some((name) => /^\d+$/.test(name))) assert.deepEqual(again, headers);
  return headers;
}

function connectionTo(path: string): Uint8Array[] {
  const headers = encodeHeaders({ ":method": "POST", ":scheme": "http", ":path": path, ":authority": "a" });
  const message = PUT.encode({ key: bytes(2), value: bytes(9) }).finish();
  const parts: [type: number, flags: number, id: number, payload: Uint8Array][] = [
    [FrameType.Settings, 0, 0, Uint8Array.of(0, Setting.InitialWindow, ...uint32(8))],
    [FrameType.Headers, 0, 1, headers.subarray(0, 9)],
    [FrameType.Continuation, Flag.EndHeaders, 1, headers.subarray(9)],
    [FrameType.Data, 0, 1, Uint8Array.of(0, ...uint32(message.length))],
    [FrameType.Data, Flag.EndStream, 1, message],
    [FrameType.WindowUpdate, 0, 1, uint32(100)],
    [FrameType.Ping, 0, 0, bytes(8)],
  ];
  return streamsOf(
    frames.encodeFrames(parts.map(([type, flags, id, payload]) => ({ type, flags, id, payload }))),
  );
}

/** The first request of RFC 7541, C.4.1, which has a Huffman code. */
const CODED_HEADERS = fromHex("828684418cf1e3c2e5f23a6ba0ab90f4ff");

/** The parsers of this target. */
export const PARSERS: Parsers = {
  connection: { samples: ["/put", "/puts"].flatMap(connectionTo), errors: [], parse: serve, isAsync: true },
  headers: {
    samples: [CODED_HEADERS, encodeHeaders({ ":path": "/", te: "trailers" })],
    errors: [frames.Http2Error],
    parse: readHeaders,
  },
};
