import { once } from "node:events";
import { connect } from "node:net";
import { PassThrough } from "node:stream";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import {
  encodeBroken,
  encodeHeartbeat,
  encodeRelayed,
  HEARTBEAT_MILLIS,
  PACE,
  RELAY_SOCKET,
} from "@destiny/core/wire/clients/relayed";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import type { ReplicaBackend } from "../backend/backend.ts";
import { HttpGateway } from "../http-gateway.ts";
import { route } from "../routes.ts";
import { ClientRelays } from "./client-relays.ts";

const cluster = { cluster: "a".repeat(32), replicas: [] } as unknown as ClusterDescription;
const hello = Uint8Array.from(
  encodeClientMessage({ type: "hello", cluster: cluster.cluster, client: "c".repeat(32) }),
);
const OPEN = Buffer.concat([
  Buffer.from(`POST /relay HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${hello.length}\r\n\r\n`),
  hello,
]);
let gateway: HttpGateway;

beforeEach(async () => {
  const backend = { relays: new ClientRelays(cluster) } as unknown as ReplicaBackend;
  gateway = await HttpGateway.open({
    listen: { host: "127.0.0.1", port: 0 },
    setting: "listen.http",
    answer: (request) => route(request, { backend, deadlineMillis: 1_000 }),
    origins: [],
    trustedProxies: ["127.0.0.1"],
    limits: { connectionsMax: 16, commandsMax: 512, requestTimeoutMillis: 5_000 },
    answered: () => undefined,
    unexpected: () => undefined,
  });
});
afterEach(async () => {
  await gateway.close();
  vi.useRealTimers();
});

function post(path: string, body: Uint8Array<ArrayBuffer> = new Uint8Array(0)): Promise<Response> {
  return fetch(`http://127.0.0.1:${gateway.port}${path}`, { method: "POST", body });
}

test("relays that are pipelined on one connection take no places from others", async () => {
  const socket = connect(gateway.port, "127.0.0.1");
  socket.write(Buffer.concat(Array(300).fill(OPEN)));
  await once(socket, "data");
  socket.destroy();
  const pages = [await post("/relay", hello), await post("/relay", hello), await post("/relay", hello)];
  expect(pages.map(({ status }) => status)).toEqual([200, 200, 200]);
});

test("one address cannot take the relays of other addresses, and a relay that ends frees its place", () => {
  const relays = new ClientRelays(cluster);
  const responses = Array.from({ length: 256 }, () => new PassThrough());
  for (const response of responses) relays.open(hello, "192.0.2.1").begin(response as never);
  expect(() => relays.open(hello, "192.0.2.1")).toThrow("its share");
  expect(() => relays.open(hello, "192.0.2.2")).not.toThrow();
  for (const response of responses) response.emit("close");
  expect(() => relays.open(hello, "192.0.2.1")).not.toThrow();
});

test("a relay that is pipelined behind an ordinary request begins after it", async () => {
  const socket = connect(gateway.port, "127.0.0.1");
  let received = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
  });
  socket.write(Buffer.concat([Buffer.from("GET /page.css HTTP/1.1\r\nHost: localhost\r\n\r\n"), OPEN]));
  await vi.waitFor(() => expect(received.includes(Buffer.from(encodeHeartbeat()))).toBe(true), 60_000);
  socket.destroy();
});

test("a relay has heartbeats, and ends when its client stops acknowledging them", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const relay = await post("/relay", hello);
  const acknowledge = async ({ headers }: Response): Promise<number> =>
    (await post(`/relay/${headers.get("destiny-relay")}`)).status;
  expect((await relay.body?.getReader().read())?.value).toEqual(Uint8Array.from(encodeHeartbeat()));
  for (let round = 0; round < 3; round += 1) {
    expect(await acknowledge(relay)).toBe(204);
    vi.advanceTimersByTime(60 * HEARTBEAT_MILLIS);
  }
  vi.advanceTimersByTime(HEARTBEAT_MILLIS);
  await vi.waitFor(async () => expect(await acknowledge(relay)).toBe(404), 60_000);
});

function openSocket(headers: Record<string, string> = {}): WebSocket {
  const offers = [RELAY_SOCKET.protocol, RELAY_SOCKET.helloPrefix + Buffer.from(hello).toString("hex")];
  return new WebSocket(`ws://127.0.0.1:${gateway.port}/relay`, offers, { headers });
}

test("relays take none of the port's connections, and count for the address that a trusted proxy names", async () => {
  const stream = await post("/relay", hello);
  const from = (address: string) => once(openSocket({ "X-Forwarded-For": address }), "message");
  for (let page = 0; page < 255; page += 1) await from("192.0.2.1");
  await expect(from("192.0.2.1")).rejects.toThrow("503");
  const socket = openSocket({ "X-Forwarded-For": "192.0.2.2" });
  const [name] = await once(socket, "message");
  for (const each of [name, stream.headers.get("destiny-relay")])
    expect((await post(`/relay/${each}`)).status).toBe(204);
  // So many relays get fewer heartbeats.
  const frames: Uint8Array[] = [];
  socket.on("message", (frame: Buffer) => frames.push(Uint8Array.from(frame)));
  socket.send(encodeRelayed({ replica: PACE, message: new Uint8Array(0) }));
  const pace = Uint8Array.from(encodeRelayed({ replica: PACE, message: encodeBroken("2000") }));
  await vi.waitFor(() => expect(frames).toContainEqual(pace), 60_000);
});

test("a WebSocket is refused for a foreign page, and ends at bytes that are no frames or too many", async () => {
  await expect(once(openSocket({ Origin: "https://other.example" }), "open")).rejects.toThrow("403");
  const long = encodeRelayed({ replica: 0, message: new Uint8Array(RELAY_SOCKET.messageBytesMax) });
  for (const message of ["no frame at all", long]) {
    const socket = openSocket();
    await once(socket, "open");
    socket.send(message);
    await once(socket, "close");
  }
});
