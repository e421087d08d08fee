import { connect, createServer, Server } from "node:net";
import { afterEach, expect, test } from "vitest";
import { ANY_HOST, listen } from "./listen.ts";

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

function newServer(): Server {
  const server = createServer((socket) => socket.end("hello"));
  servers.push(server);
  return server;
}

async function greet(host: string, port: number): Promise<string> {
  let text = "";
  for await (const chunk of connect({ host, port })) text += chunk;
  return text;
}

const hasIpv6 = await listen(newServer(), { host: "::1", port: 0 }).then(
  () => true,
  () => false,
);

test("a replica that is named by a host name is reached by IPv4", async () => {
  expect(await greet("127.0.0.1", await listen(newServer(), { host: ANY_HOST, port: 0 }))).toBe("hello");
});

test.runIf(hasIpv6)("and by IPv6", async () => {
  expect(await greet("::1", await listen(newServer(), { host: ANY_HOST, port: 0 }))).toBe("hello");
});

test("without IPv6, a server listens on IPv4", async () => {
  const server = newServer();
  const asked: unknown[] = [];
  const original = Server.prototype.listen;
  server.listen = function (this: Server, ...args: unknown[]) {
    const [options] = args as [{ host: string }];
    asked.push(options.host);
    if (options.host !== "::") return original.apply(this, args as Parameters<typeof original>);
    queueMicrotask(() => this.emit("error", Object.assign(new Error("no IPv6"), { code: "EAFNOSUPPORT" })));
    return this;
  } as typeof server.listen;
  expect(await greet("127.0.0.1", await listen(server, { host: ANY_HOST, port: 0 }))).toBe("hello");
  expect(asked).toEqual(["::", "0.0.0.0"]);
});

test("a port that is taken stays an error", async () => {
  const port = await listen(newServer(), { host: "127.0.0.1", port: 0 });
  await expect(listen(newServer(), { host: "127.0.0.1", port })).rejects.toThrow("EADDRINUSE");
});
