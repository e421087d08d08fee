import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { dialRelay } from "@destiny/node/network/dial-relay";
import type { Route } from "@destiny/node/network/relay-protocol";
import { afterEach, expect, test } from "vitest";
import { createRelay } from "./relay.ts";

const HOST = "127.0.0.1";
const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function portOf(server: Server): Promise<number> {
  servers.push(server.listen(0, HOST));
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

async function dial(port: number, route: Route | null): Promise<Socket> {
  const relay = await portOf(createRelay(async () => route));
  return dialRelay(relay, { from: { member: 1 }, host: HOST, port }, new AbortController().signal);
}

test.each([
  { there: 30, back: 0 },
  { there: 0, back: 30 },
])("each direction has its own delay: %o", async (route) => {
  let arrived = 0;
  const echo = createServer((socket) =>
    socket.once("data", (chunk) => {
      arrived = performance.now();
      socket.end(chunk);
    }),
  );
  const socket = await dial(await portOf(echo), route);
  const sent = performance.now();
  socket.write("ping");
  expect(String(await once(socket, "data"))).toBe("ping");
  expect(arrived - sent).toBeGreaterThan(route.there - 2);
  expect(performance.now() - arrived).toBeGreaterThan(route.back - 2);
  await once(socket, "close");
});

test("a target that does not listen refuses the connection, as it does without the relay", async () => {
  const gone = createServer();
  const port = await portOf(gone);
  const relay = await portOf(createRelay(async () => ({ there: 1, back: 1 })));
  await once(gone.close(), "close");
  const dialling = dialRelay(relay, { from: { member: 1 }, host: HOST, port }, new AbortController().signal);
  await expect(dialling).rejects.toMatchObject({ code: "ECONNREFUSED" });
});

test("the caller itself dials a target that has no route", async () => {
  const port = await portOf(createServer((socket) => socket.end()));
  const socket = await dial(port, null);
  expect(socket.remotePort).toBe(port);
  socket.destroy();
});

test.each(["no JSON\n", "x".repeat(2_000)])(
  "the relay closes a connection that begins with invalid bytes (%#)",
  async (text) => {
    const socket = connect(await portOf(createRelay(async () => null)), HOST).on("error", () => undefined);
    socket.resume().write(text);
    await new Promise((closed) => socket.once("close", closed));
    expect(socket.bytesRead).toBe(0);
  },
);
