// The framing of gRPC's requests.
import { GrpcError } from "@destiny/gateway/etcd/errors";
import { GrpcCall } from "@destiny/gateway/etcd/grpc/grpc-call";
import type { Http2Stream } from "@destiny/gateway/etcd/http2/http2-stream";
import { messageType } from "@destiny/gateway/etcd/schema";
import { AddressQuotas } from "@destiny/gateway/http/address-quotas";
import { chunksOf, streamsOf } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes } from "../samples.ts";

const PUT = messageType("PutRequest");
const HELD_BYTES_MAX = 4 * 2 ** 20;

/** Reads the requests of a streaming call whose body is the input. */
async function receive(input: Uint8Array): Promise<unknown> {
  const stream: Partial<Http2Stream> = {
    headers: {},
    onClose: () => undefined,
    respond: () => undefined,
    async *chunks() {
      for (const chunk of chunksOf(input)) yield Buffer.from(chunk);
    },
  };
  const call = new GrpcCall(stream as Http2Stream, "client", new AddressQuotas(HELD_BYTES_MAX));
  const requests: unknown[] = [];
  for await (const request of call.receiveAll(PUT)) requests.push(request);
  return requests;
}

const MESSAGE = PUT.encode({ key: bytes(2), value: bytes(9) }).finish();
const FRAMED = Buffer.of(0, 0, 0, 0, MESSAGE.length, ...MESSAGE);

/** The parsers of this target. */
export const PARSERS: Parsers = {
  requests: {
    samples: streamsOf(Buffer.concat([FRAMED, FRAMED])),
    errors: [GrpcError],
    parse: receive,
    isAsync: true,
  },
};
