import { connect, Server, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { Listener } from "./listener.ts";
import { DEFAULT_LIMITS } from "./options.ts";

test.each([
  ["the addresses of one IPv6 network share one limit of handshakes", { pendingPerAddressMax: 2 }, 2],
  ["a network that holds all handshakes gives up its oldest to another", { pendingMax: 3 }, 0],
])("%s", async (_name, limits, closed) => {
  const sockets: Socket[] = [];
  const listening = vi.spyOn(Server.prototype, "listen");
  onTestFinished(() => listening.mockRestore());
  const faults: string[] = [];
  const listener = await Listener.open({
    listen: { host: "127.0.0.1", port: 0 },
    tls: {},
    limits: { ...DEFAULT_LIMITS, ...limits },
    onSecure: () => undefined,
    onFault: (fault) => faults.push(fault),
  });
  onTestFinished(() => listener.close());
  // Loopback has only one IPv6 address, so the accepted sockets are given other addresses.
  const addresses = ["2001:db8:0:1::1", "2001:db8:0:1::2", "2001:db8:0:1::3", "2001:db8:0:2::1"];
  (listening.mock.contexts[0] as Server).prependListener("connection", (socket: Socket) => {
    sockets.push(socket);
    Object.defineProperty(socket, "remoteAddress", { value: addresses.shift() });
  });
  for (const _ of addresses) connect(listener.port, "127.0.0.1").on("error", () => undefined);
  await vi.waitFor(() => expect(addresses).toEqual([]), 60_000);
  expect(faults.filter((fault) => fault === "crowded")).toHaveLength(1);
  expect(sockets.findIndex(({ destroyed }) => destroyed)).toBe(closed);
});
