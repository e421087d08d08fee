import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type Settings,
} from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { AddressQuotas } from "../../http/address-quotas.ts";
import { GrpcCall } from "../grpc/grpc-call.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { serveHttp2 } from "./http2-session.ts";
import { type Http2Stream, STREAM_WINDOW_BYTES } from "./http2-stream.ts";

const POST = { ":method": "POST" };
const OK = { ":status": 200 };
const STREAMS_MAX = 500;
const WINDOWS_MAX = 2;

interface Dialled {
  readonly client: ClientHttp2Session;
  readonly streams: Http2Stream[];
  /** Resolves when the server has handled all that the client has sent. */
  settle(): Promise<void>;
}

async function dial(serve?: (stream: Http2Stream) => unknown, settings: Settings = {}): Promise<Dialled> {
  const streams: Http2Stream[] = [];
  const heldBytes = new AddressQuotas(WINDOWS_MAX * STREAM_WINDOW_BYTES);
  const server = createServer({ noDelay: true }, (socket) =>
    serveHttp2(socket, STREAMS_MAX, heldBytes, (stream) => {
      streams.push(stream);
      serve?.(stream);
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const client = connect(`http://127.0.0.1:${port}`, { settings, maxSessionMemory: 100 });
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  await once(client, "remoteSettings");
  const settle = async (): Promise<void> => {
    for (let round = 0; round < 5; round += 1) await new Promise((answered) => client.ping(answered));
  };
  return { client, streams, settle };
}

async function echo(stream: Http2Stream): Promise<void> {
  stream.respond(OK);
  for await (const chunk of stream.chunks()) {
    stream.write(chunk);
    await stream.drained();
  }
  stream.end();
}

const closed = (stream: Http2Stream | undefined): Promise<void> =>
  new Promise((resolve) => (stream as Http2Stream).onClose(resolve));

test("concurrent bodies that exceed all windows come back whole", async () => {
  const { client } = await dial(echo, { initialWindowSize: 20_000 });
  const bodies = [0, 1, STREAM_WINDOW_BYTES + 200_000, STREAM_WINDOW_BYTES + 200_001].map((length) =>
    randomBytes(length),
  );
  const answers = bodies.map(async (body) => body.equals(await buffer(client.request(POST).end(body))));
  expect(await Promise.all(answers)).not.toContain(false);
});

test("a client learns the limit of streams and the window, and large headers reach no handler", async () => {
  const { client, streams, settle } = await dial();
  await settle();
  expect(client.remoteSettings.maxConcurrentStreams).toBe(STREAMS_MAX);
  expect(client.state.remoteWindowSize).toBe(2 ** 24);
  await once(client.request({ x: "x".repeat(17_000) }), "error");
  expect(streams).toEqual([]);
});

/** Sends a body, and resolves when the client has written all of it. */
function send(client: ClientHttp2Session, bytes: number): Promise<unknown> {
  const request = client.request(POST).on("error", () => undefined);
  return new Promise((resolve) => request.write(Buffer.alloc(bytes), () => resolve(request.end())));
}

test("the largest request needs no update of a window", async () => {
  const { client, streams, settle } = await dial();
  await settle();
  const bytes = 2 * GRPC_LIMITS.messageBytesMax;
  expect(client.remoteSettings.initialWindowSize).toBeGreaterThanOrEqual(bytes);
  // The server renews no window of a stream that nobody reads.
  await send(client, bytes);
  await settle();
  expect((await buffer((streams[0] as Http2Stream).chunks())).length).toBe(bytes);
});

test("a client cannot send much more than a window beyond what the handler has read", async () => {
  const { client, streams, settle } = await dial();
  const bytes = STREAM_WINDOW_BYTES + 300_000;
  const sent = vi.fn();
  void send(client, bytes).then(sent);
  for (let round = 0; round < 20; round += 1) await settle();
  expect(sent).not.toHaveBeenCalled();
  expect((await buffer((streams[0] as Http2Stream).chunks())).length).toBe(bytes);
});

test("the window of a stream with much unread counts in its address's quota, until it is read or closed", async () => {
  const { client, streams, settle } = await dial();
  const open = async (bytes: number): Promise<ClientHttp2Stream> => {
    const request = client.request(POST).on("error", () => undefined);
    request.write(Buffer.alloc(bytes));
    await settle();
    return request;
  };
  const [first, second] = [await open(100_000), await open(100_000)];
  const [refused, small] = [await open(100_000), await open(65_536)];
  expect([first.closed, second.closed, small.closed]).toEqual([false, false, false]);
  expect(refused.rstCode).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);

  first.destroy();
  buffer((streams[1] as Http2Stream).chunks()).catch(() => undefined);
  await settle();
  const later = [await open(100_000), await open(100_000), await open(100_000)];
  expect([second, ...later].map((request) => request.closed)).toEqual([false, false, false, true]);
});

test("a response progresses when its client reads, and not by pings", async () => {
  const { client, streams, settle } = await dial((stream) => {
    stream.respond(OK);
    stream.write(Buffer.alloc(1_000_000));
  });
  const request = client.request();
  await settle();
  await settle();
  const before = streams[0]?.progress;
  await settle();
  expect([streams[0]?.progress, before]).toEqual([
    before,
    expect.toSatisfy((bytes) => bytes > 0 && bytes < 300_000),
  ]);
  request.resume();
  await streams[0]?.drained();
  expect(streams[0]?.progress).toBe(1_000_000);
});

test("a new request is served while the others have more than 10 MB unsent", async () => {
  const serve = (stream: Http2Stream): void => {
    stream.respond(OK);
    stream.write(Buffer.alloc(40_000));
  };
  const { client, settle } = await dial(serve, { initialWindowSize: 0 });
  for (let count = 1; count < STREAMS_MAX; count += 1) await once(client.request(), "response");
  await settle();
  expect((await once(client.request(), "response"))[0]).toMatchObject(OK);
});

test.each([true, false])(
  "a stream closes with its response, which arrives whole (data: %s)",
  async (hasData) => {
    const { client, streams, settle } = await dial();
    const request = client.request(POST);
    request.write(Buffer.alloc(300_000));
    await settle();
    const ending = once(request, hasData ? "trailers" : "response");
    if (hasData) streams[0]?.respond(OK);
    if (hasData) streams[0]?.write(Buffer.alloc(100_000));
    streams[0]?.end({ x: "last" });
    let bytes = 0;
    request.on("data", (chunk) => {
      bytes += chunk.length;
    });
    await Promise.all([closed(streams[0]), once(request, "end")]);
    expect([(await ending)[0].x, bytes]).toEqual(["last", hasData ? 100_000 : 0]);
  },
);

test("a stream with an unread body closes when its client cancels it, and the body is not taken for complete", async () => {
  const { client, streams, settle } = await dial();
  const request = client.request(POST).on("error", () => undefined);
  request.write(Buffer.alloc(40_000));
  await settle();
  request.destroy();
  await closed(streams[0]);
  await expect(buffer((streams[0] as Http2Stream).chunks())).rejects.toThrow("has closed");
});

test("a connection outlasts 1,500 cancelled requests, and its streams close with it", async () => {
  const { client, streams, settle } = await dial((stream) => stream.respond(OK));
  for (let round = 0; round < 5; round += 1) {
    const requests = Array.from({ length: 300 }, () => client.request());
    await Promise.all(requests.map((request) => once(request, "response")));
    for (const request of requests) request.close(constants.NGHTTP2_CANCEL);
    await settle();
  }
  await once(client.request(), "response");
  client.destroy();
  await Promise.all(streams.map(closed));
  expect(streams).toHaveLength(1_501);
});

test("of a repeated token, the first counts", async () => {
  const { client, streams, settle } = await dial();
  client.request({ token: ["a", "b"] });
  await settle();
  expect(new GrpcCall(streams[0] as Http2Stream, "client", new AddressQuotas(1)).headers["token"]).toBe("a");
});
