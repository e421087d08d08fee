import { type AddressInfo, createServer, type Server, Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { openSocket, type Target } from "./open-socket.ts";

const servers: Server[] = [];
const sockets: Socket[] = [];

afterEach(() => {
  vi.useRealTimers();
  for (const socket of sockets.splice(0)) socket.destroy();
  for (const server of servers.splice(0)) server.close();
});

async function listen(host: string): Promise<number> {
  const server = createServer((socket) => sockets.push(socket.on("error", () => undefined)));
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  return (server.address() as AddressInfo).port;
}

/** Addresses as a name has them; connections to each begin after its delay, to a port of this machine. */
function network(port: number, delays: Readonly<Record<string, number>>) {
  const tried: string[] = [];
  const opened: Socket[] = [];
  const open = ({ host }: Target): Socket => {
    tried.push(host);
    const socket = new Socket();
    opened.push(socket);
    sockets.push(socket);
    const delay = delays[host] ?? 0;
    if (delay !== Number.POSITIVE_INFINITY) {
      setTimeout(() => socket.destroyed || socket.connect({ host: "127.0.0.1", port }), delay);
    }
    return socket;
  };
  return { tried, opened, ways: { find: async () => Object.keys(delays), connect: open } };
}

const target = { host: "replica.example.org", port: 1 };
const signal = (): AbortSignal => new AbortController().signal;

function useVirtualTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
}

test("a far peer is reached by its first address although the second one never answers", async () => {
  const port = await listen("127.0.0.1");
  const { tried, opened, ways } = network(port, {
    "2001:db8::1": 600,
    "192.0.2.1": Number.POSITIVE_INFINITY,
  });
  useVirtualTime();
  const attempt = openSocket(target, signal(), ways);
  await vi.advanceTimersByTimeAsync(600);
  expect(await attempt).toBe(opened[0]);
  expect(tried).toEqual(["2001:db8::1", "192.0.2.1"]);
  expect(opened[1]?.destroyed).toBe(true);
});

test("an address that leads nowhere costs a moment, not the attempt", async () => {
  const port = await listen("127.0.0.1");
  const { opened, ways } = network(port, { "2001:db8::1": Number.POSITIVE_INFINITY, "192.0.2.1": 0 });
  useVirtualTime();
  const attempt = openSocket(target, signal(), ways);
  await vi.advanceTimersByTimeAsync(300);
  expect(opened).toHaveLength(2);
  expect(await attempt).toBe(opened[1]);
});

test("families take turns, the system's first choice first", async () => {
  const nowhere = Number.POSITIVE_INFINITY;
  const delays = { "192.0.2.1": nowhere, "192.0.2.2": nowhere, "2001:db8::1": nowhere };
  const { tried, ways } = network(1, delays);
  useVirtualTime();
  const stop = new AbortController();
  const attempt = openSocket(target, stop.signal, ways);
  await vi.advanceTimersByTimeAsync(800);
  stop.abort(new Error("too late"));
  await expect(attempt).rejects.toThrow("too late");
  expect(tried).toEqual(["192.0.2.1", "2001:db8::1", "192.0.2.2"]);
});

test("if every address refuses, the first one's reason is given at once", async () => {
  const port = await listen("127.0.0.1");
  await new Promise((resolve) => servers.pop()?.close(resolve));
  const { ways } = network(port, { "2001:db8::1": 0, "192.0.2.1": 0 });
  await expect(openSocket(target, signal(), ways)).rejects.toThrow("ECONNREFUSED");
});

test("an attempt that is given up leaves nothing open", async () => {
  const { opened, ways } = network(1, { "192.0.2.1": Number.POSITIVE_INFINITY });
  const stop = new AbortController();
  const attempt = openSocket(target, stop.signal, ways);
  setTimeout(() => stop.abort(new Error("no use")), 20);
  await expect(attempt).rejects.toThrow("no use");
  expect(opened.map(({ destroyed }) => destroyed)).toEqual([true]);
  await expect(openSocket(target, stop.signal, ways)).rejects.toThrow("no use");
});

test("localhost is reached whichever family its server listens on", async () => {
  const port = await listen("127.0.0.1");
  const socket = await openSocket({ host: "localhost", port }, signal());
  sockets.push(socket);
  expect(socket.remotePort).toBe(port);
});
