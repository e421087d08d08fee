import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type ClientHttp2Session, connect, type Settings } from "node:http2";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setImmediate as turn } from "node:timers/promises";
import { Random } from "@destiny/core/kernel/random";
import { expect, onTestFinished, test, vi } from "vitest";
import { AddressShares } from "../../http/address-shares.ts";
import { GrpcCall } from "../grpc/grpc-call.ts";
import { messageType } from "../schema.ts";
import {
  ErrorCode,
  encodeFrames,
  Flag,
  type Frame,
  FrameType,
  frameAt,
  HEAD_BYTES,
  UINT31_MAX,
  uint32,
} from "./frames.ts";
import { encodeHeaders } from "./header-codec.ts";
import { Http2Connection } from "./http2-connection.ts";
import type { Http2Stream } from "./http2-stream.ts";

const POST = { ":method": "POST", ":scheme": "http", ":path": "/" };
const OK = encodeHeaders({ ":status": "200" });

const frame = (type: number, flags: number, id: number, payload: ArrayLike<number> = []): Buffer =>
  encodeFrames([{ type, flags, id, payload: Uint8Array.from(payload) }]);
const block = (...bytes: number[]): Buffer => frame(FrameType.Headers, Flag.EndHeaders, 1, bytes);
const open = (id: number, more = {}): Buffer =>
  frame(FrameType.Headers, Flag.EndHeaders, id, encodeHeaders({ ...POST, ...more }));
const data = (bytes: number, flags = 0): Buffer => frame(FrameType.Data, flags, 1, Buffer.alloc(bytes));
const update = (id: number, bytes: number): Buffer => frame(FrameType.WindowUpdate, 0, id, uint32(bytes));
const set = (setting: number, value: number, flags = 0): Buffer =>
  frame(FrameType.Settings, flags, 0, [0, setting, ...uint32(value)]);
const setWindows = (bytes: number): Buffer => set(4, bytes);
const openWith = (...parts: Record<string, string>[]): Buffer =>
  block(...Buffer.concat(parts.map(encodeHeaders)));
const trailers = (...bytes: number[]): Buffer =>
  frame(FrameType.Headers, Flag.EndHeaders | Flag.EndStream, 1, bytes);
const CANCEL = frame(FrameType.Reset, 0, 1, uint32(8));
const PING = frame(FrameType.Ping, 0, 0, Buffer.alloc(8));
/** A request with padding, a priority, a continuation, an unknown frame and trailers. Its body is 7, 8. */
const UNUSUAL = Buffer.concat([
  frame(FrameType.Headers, Flag.Padded | Flag.Priority, 1, [2, 0, 0, 0, 0, 9, 0x83, 0, 0]),
  frame(FrameType.Continuation, Flag.EndHeaders, 1, [0x84, 0x86, 0x41, 0x81, 0x1f]),
  frame(99, 0, 5, [1]),
  frame(FrameType.Data, Flag.Padded, 1, [1, 7, 8, 0]),
  frame(FrameType.Headers, Flag.EndHeaders | Flag.EndStream, 1, [0x90]),
]);

/** A connection in memory, whose client sends any bytes. */
class Peer {
  readonly streams: Http2Stream[] = [];
  readonly socket: Duplex = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _, done) => {
      for (let at = 0; at < bytes.length;) {
        const next = frameAt(bytes, at) as Frame;
        this.#frames.push(next);
        at += HEAD_BYTES + next.payload.length;
      }
      done();
    },
  });
  readonly connection: Http2Connection = new Http2Connection(this.socket as Socket, {
    streamsMax: 2,
    onStream: (stream) => void this.streams.push(stream),
  });
  readonly #frames: Frame[] = [];

  constructor(first = frame(FrameType.Settings, 0, 0)) {
    for (const part of ["PRI * HTTP/2.0", "\r\n\r\nSM\r\n\r\n", first]) this.socket.push(part);
  }

  async send(...parts: Buffer[]): Promise<this> {
    for (const part of parts) this.socket.push(part);
    await turn();
    return this;
  }

  got(type: number): Buffer[] {
    return this.#frames.filter((each) => each.type === type).map(({ payload }) => payload);
  }

  codes(type: number): number[] {
    return this.got(type).map((payload) => payload.readUInt32BE(type === FrameType.GoAway ? 4 : 0));
  }
}

/** Node's client at a server that sends back each request's body and its header `x`. */
async function dialEcho(settings: Settings = {}): Promise<ClientHttp2Session> {
  const echo = async (stream: Http2Stream): Promise<void> => {
    stream.respond(encodeHeaders({ ":status": "200", x: `${stream.headers["x"]}` }));
    for await (const chunk of stream.chunks()) {
      stream.write(chunk);
      await stream.drained();
    }
    stream.end();
  };
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => undefined);
    new Http2Connection(socket, { streamsMax: 500, onStream: (stream) => void echo(stream) });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { settings });
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  return session;
}

test("headers from Node's client arrive with every byte, while its table fills and evicts", async () => {
  const session = await dialEcho({ headerTableSize: 0 });
  // The letter e has a short code, so the client chooses Huffman's form.
  const bytes = [...Array(256).keys()].filter((byte) => byte >= 32 && byte !== 127);
  const values = bytes.map((byte) => `e${String.fromCharCode(byte)}${"e".repeat(byte)}`);
  const sent = [...values, ...values.slice(-30).reverse()];
  const answers = sent.map(async (x) => (await once(session.request({ x }).resume(), "response"))[0].x);
  expect(await Promise.all(answers)).toEqual(sent);
});

test("concurrent bodies that exceed all windows come back whole", async () => {
  const session = await dialEcho({ initialWindowSize: 20_000 });
  const bodies = [0, 1, 2_500_000, 2_500_001].map((length) => randomBytes(length));
  const answers = bodies.map(async (body) => body.equals(await buffer(session.request(POST).end(body))));
  expect(await Promise.all(answers)).not.toContain(false);
});

test("a request with all optional parts is understood byte by byte", async () => {
  const { streams } = await new Peer().send(...[...UNUSUAL].map((byte) => Buffer.of(byte)));
  expect(streams.map(({ headers }) => ({ ...headers }))).toEqual([{ ...POST, ":authority": "a" }]);
  expect([...(await buffer((streams[0] as Http2Stream).chunks()))]).toEqual([7, 8]);
});

test.each<[string, keyof typeof ErrorCode, Buffer[]]>([
  ["a frame above 16 KiB", "FrameSize", [data(16_385)]],
  ["a short ping", "FrameSize", [frame(FrameType.Ping, 0, 0)]],
  ["half a setting", "FrameSize", [frame(FrameType.Settings, 0, 0, [0, 4, 0])]],
  ["a setting in an acknowledgement", "FrameSize", [set(4, 1, Flag.Ack)]],
  ["a short GOAWAY", "FrameSize", [frame(FrameType.GoAway, 0, 0, uint32(0))]],
  ["a setting for pushes of 2", "Protocol", [set(2, 2)]],
  ["a setting for frames below 16 KiB", "Protocol", [set(5, 16_383)]],
  ["a setting for frames of 16 MiB", "Protocol", [set(5, 2 ** 24)]],
  ["a priority that names its own stream", "Protocol", [frame(FrameType.Priority, 0, 1, [128, 0, 0, 1, 9])]],
  ["such a priority in headers", "Protocol", [frame(FrameType.Headers, Flag.Priority, 1, [0, 0, 0, 1, 9])]],
  ["a stream below an earlier one", "Protocol", [open(5), open(3)]],
  ["a second use of a stream", "Protocol", [open(1), CANCEL, open(1)]],
  ["data before headers", "Protocol", [data(1)]],
  ["an even stream", "Protocol", [open(2)]],
  ["too much padding", "Protocol", [open(1), frame(FrameType.Data, Flag.Padded, 1, [1])]],
  ["an interrupted header block", "Protocol", [frame(FrameType.Headers, 0, 1), PING]],
  ["a lone continuation", "Protocol", [frame(FrameType.Continuation, Flag.EndHeaders, 1)]],
  [
    "an endless header block",
    "ExcessiveLoad",
    [
      frame(FrameType.Headers, 0, 1),
      ...Array(5).fill(frame(FrameType.Continuation, 0, 1, Buffer.alloc(16_000))),
    ],
  ],
  ["a window of 2 GiB", "FlowControl", [update(0, UINT31_MAX)]],
  ["an unknown index", "Compression", [block(0xbe)]],
  ["an evicted index", "Compression", [block(0x20, 0x41, 0, 0xbe)]],
  ["a table above 4 KiB", "Compression", [block(0x3f, 0xff, 0x7f)]],
  ["an incomplete text", "Compression", [block(1, 5, 97)]],
  ["a text that is filled with zeroes", "Compression", [block(1, 0x81, 0x18)]],
])("%s ends the connection with the error %s", async (_, code, frames) => {
  const peer = await new Peer().send(...frames);
  expect([peer.codes(FrameType.GoAway), peer.socket.writableEnded]).toEqual([[ErrorCode[code]], true]);
});

test.each<[string, keyof typeof ErrorCode, Buffer[]]>([
  ["a stream above the limit", "RefusedStream", [open(1), open(3), open(5)]],
  ["unread data above the window", "FlowControl", [open(1), ...Array(4).fill(data(16_384))]],
  ["data after the end", "StreamClosed", [open(1), data(0, Flag.EndStream), data(1)]],
  ["headers after the end", "StreamClosed", [open(1), data(0, Flag.EndStream), open(1)]],
  ["a body above its length", "Protocol", [open(1, { "content-length": "1" }), data(2)]],
  ["a body below its length", "Protocol", [open(1, { "content-length": "3" }), data(2, Flag.EndStream)]],
  ["data after the client's reset", "StreamClosed", [open(1), CANCEL, data(1), data(1)]],
  ["a pseudo-header in trailers", "Protocol", [open(1), trailers(0x83)]],
  ["a second block that does not end the request", "Protocol", [open(1), block(0x90)]],
])("%s resets only its stream, with the error %s", async (_, code, frames) => {
  const peer = await new Peer().send(...frames);
  expect([peer.codes(FrameType.Reset), peer.codes(FrameType.GoAway)]).toEqual([[ErrorCode[code]], []]);
});

test.each<Record<string, string>[]>([
  ...Object.entries(POST).flatMap(([name, value]) => [
    [POST, { [name]: value }],
    [{ ...POST, [name]: "" }],
    [Object.fromEntries(Object.entries(POST).filter(([other]) => other !== name))],
  ]),
  ...["X", "", "a b", "a:b", "\xe4", ":status", ":x", "connection", "upgrade", "transfer-encoding", "te"].map(
    (name) => [POST, { [name]: "1" }],
  ),
  ...["a\0", "a\rb", "a\nb"].map((x) => [POST, { x }]),
  [{ x: "1" }, POST],
  [{ ...POST, ":path": "version" }],
  [POST, { "content-length": "-1" }],
  [POST, { "content-length": "1" }, { "content-length": "2" }],
])(
  "the malformed request %j %j is reset, its further frames are ignored, and the next is served",
  async (...parts) => {
    const peer = await new Peer().send(openWith(...parts), data(1), trailers(), open(3));
    expect([peer.codes(FrameType.Reset), peer.codes(FrameType.GoAway)]).toEqual([[ErrorCode.Protocol], []]);
    expect(peer.streams.map(({ isOver }) => isOver)).toEqual([false]);
  },
);

test("a forbidden header is also refused when it comes from the table", async () => {
  const again = frame(FrameType.Headers, Flag.EndHeaders, 3, [0x83, 0x84, 0x86, 0xbe]);
  const peer = await new Peer().send(block(0x83, 0x84, 0x86, 0x40, 1, 88, 0), again);
  expect(peer.codes(FrameType.Reset)).toEqual([ErrorCode.Protocol, ErrorCode.Protocol]);
});

test("a long name is checked once, however many values follow, and stays forbidden", async () => {
  const name = `${"a".repeat(3_000)}A`;
  const check = vi.spyOn(RegExp.prototype, "test");
  onTestFinished(() => check.mockRestore());
  const again = frame(FrameType.Headers, Flag.EndHeaders, 3, [0x83, 0x84, 0x86, 0x7e, 0, 0x7e, 0]);
  const peer = await new Peer().send(block(0x40, ...encodeHeaders({ [name]: "" }).subarray(1)), again);
  expect(check.mock.calls.filter(([text]) => text === name).length).toBe(1);
  expect(peer.codes(FrameType.Reset)).toEqual([ErrorCode.Protocol, ErrorCode.Protocol]);
});

test("a response that waits for the connection's window progresses by data, and not by pings", async () => {
  const peer = await new Peer().send(setWindows(200_000), open(1));
  Object.defineProperty(peer.socket, "bytesWritten", { get: () => peer.got(FrameType.Ping).length });
  peer.streams[0]?.write(Buffer.alloc(100_000));
  const after = async (next: Buffer): Promise<unknown> => (await peer.send(next)).streams[0]?.progress;
  const before = await after(PING);
  expect(await after(PING)).toBe(before);
  expect(await after(update(0, 5))).not.toBe(before);
});

test("of a repeated header, the first value counts", async () => {
  const { streams } = await new Peer().send(openWith(POST, { token: "a", te: "trailers" }, { token: "b" }));
  expect(streams[0]?.headers["token"]).toBe("a");
});

test("a connection must begin with settings", async () => {
  expect((await new Peer(PING).send()).codes(FrameType.GoAway)).toEqual([ErrorCode.Protocol]);
});

test("a short block that decodes to headers above the limit gets the status 431", async () => {
  const peer = await new Peer().send(block(0x83, 0x84, ...Array(500).fill(0x90)));
  expect([peer.streams, peer.got(FrameType.Headers).join()]).toEqual([[], expect.stringContaining("431")]);
});

test("a response keeps to the windows of its stream and its connection, also when a setting shrinks them", async () => {
  const peer = await new Peer().send(setWindows(10), open(1));
  peer.streams[0]?.write(Buffer.alloc(100_000));
  const sent: number[] = [];
  for (const next of [PING, setWindows(4), update(1, 7), setWindows(200_000), update(0, 5)])
    sent.push(Buffer.concat((await peer.send(next)).got(FrameType.Data)).length);
  expect(sent).toEqual([10, 10, 11, 65_535, 65_540]);
});

test("pings are handled in turns, and not at all while the client leaves 1 MiB unread", async () => {
  const peer = await new Peer().send();
  peer.socket.cork();
  await peer.send(Buffer.alloc(70_000 * PING.length, PING));
  expect(peer.socket.writableLength).toBeLessThan(100_000);
  for (let turns = 0; turns < 80; turns += 1) await turn();
  expect(peer.socket.writableLength).toBeLessThan(1_100_000);
  peer.socket.uncork();
  for (let turns = 0; turns < 20; turns += 1) await turn();
  expect(peer.got(FrameType.Ping).length).toBe(70_000);
});

test("a closing connection refuses new requests, and ends after its last response", async () => {
  const peer = await new Peer().send(open(1), data(0, Flag.EndStream));
  peer.connection.close();
  await peer.send(open(3));
  expect([peer.codes(FrameType.Reset), peer.socket.writableEnded]).toEqual([
    [ErrorCode.RefusedStream],
    false,
  ]);
  peer.streams[0]?.end(OK);
  await turn();
  expect([peer.got(FrameType.Headers).length, peer.socket.writableEnded]).toEqual([1, true]);
});

test("damaged frames never cause an internal error, and all streams close with their connection", async () => {
  const random = new Random(1);
  for (let round = 0; round < 500; round += 1) {
    const bytes = Buffer.concat([setWindows(9), UNUSUAL, open(3), update(3, 1), PING]);
    bytes[random.below(bytes.length)] = random.below(random.chance(0.5) ? 256 : 10);
    const peer = await new Peer().send(bytes);
    expect(peer.codes(FrameType.GoAway)).not.toContain(ErrorCode.Internal);
    await once(peer.socket.destroy(), "close");
    expect(peer.streams.every(({ isOver }) => isOver)).toBe(true);
  }
});

test("a call of gRPC gets the window for its whole request, if its address has room for that request", async () => {
  const peer = await new Peer().send(open(1), open(3));
  const held = new AddressShares(1_500_000);
  for (const stream of peer.streams)
    new GrpcCall(stream, "client", held).receiveOne(messageType("PutRequest")).catch(() => undefined);
  await peer.send(...[1, 3].map((id) => frame(FrameType.Data, 0, id, [0, ...uint32(1_000_000)])));
  await peer.send(...Array(61).fill(data(16_384)));
  expect(peer.codes(FrameType.WindowUpdate).slice(1)).toEqual([1_000_000]);
  expect(peer.codes(FrameType.Reset)).toEqual([]);
});

test("the connection's window doubles when half of it arrives in a round trip, up to 128 MiB", async () => {
  const peer = await new Peer().send(open(1), CANCEL);
  const mebibyte = Buffer.concat(Array(64).fill(data(16_384)));
  const answer = frame(FrameType.Ping, Flag.Ack, 0, Buffer.alloc(8));
  const windows: number[] = [];
  let sent = 0;
  for (const round of [0, 8, 16, 16, 32, 64, 128]) {
    for (const end = sent + round; sent < end; sent += 1) await peer.send(mebibyte);
    await peer.send(answer, answer);
    await turn();
    windows.push(
      peer.codes(FrameType.WindowUpdate).reduce((sum, each) => sum + each, 65_535) / 2 ** 20 - sent,
    );
  }
  expect(windows).toEqual([16, 16, 32, 32, 64, 128, 128]);
  expect(peer.got(FrameType.Ping)).toHaveLength(5);
});
