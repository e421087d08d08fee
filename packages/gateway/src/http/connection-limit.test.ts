import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { ConnectionLimit } from "./connection-limit.ts";

type State = "silent" | "busy" | "idle";

class FakeSocket extends EventEmitter {
  remoteAddress = "";
  state: State = "silent";
  destroyed = false;

  destroy(): void {
    this.destroyed = true;
  }
}

/**
 * Opens connections such as "1 busy", from 10.0.0.1, under a limit of four. Returns the indexes of the closed
 * ones.
 */
function closedOf(connections: string, addressOf = (host: string) => `10.0.0.${host}`): number[] {
  const limit = new ConnectionLimit<FakeSocket>(4, ({ state }) => state !== "silent");
  const sockets = connections.split(", ").map((connection) => {
    const [host = "", state = "silent"] = connection.split(" ");
    const socket = Object.assign(new FakeSocket(), { remoteAddress: addressOf(host) });
    limit.add(socket);
    if (state === "gone") socket.emit("close");
    else socket.state = state as State;
    if (state === "idle") limit.markIdle(socket);
    return socket;
  });
  return sockets.flatMap(({ destroyed }, at) => (destroyed ? [at] : []));
}

test.each([
  ["one address may have all connections", "1 busy, 1 busy, 1 busy, 1 busy, 1", [4]],
  ["a connection that has ended frees its place", "1 gone, 1 busy, 1 busy, 1 busy, 1", []],
  ["the address with the most loses its newest", "1 busy, 1 busy, 1 busy, 1 busy, 2", [3]],
  ["a silent connection is closed before a busy one", "1 busy, 1 silent, 1 silent, 1 busy, 2", [1]],
  ["an idle connection is closed before a silent one", "1 silent, 1 idle, 1 idle, 1 busy, 2", [1]],
  [
    "two addresses end with equal shares",
    "1 busy, 1 busy, 1 busy, 1 busy, 2 busy, 2 busy, 2, 1",
    [2, 3, 6, 7],
  ],
  ["the new connection loses a tie", "1 busy, 1 busy, 2 busy, 3 busy, 2", [4]],
  ["more than half cannot displace the idle connections of others", "2 idle, 1 busy, 1 busy, 1 busy, 1", [4]],
  ["idle connections of many addresses lock nobody out", "1 busy, 2 idle, 3 idle, 4 idle, 1", [1]],
])("%s", (_name, connections, closed) => {
  expect(closedOf(connections)).toEqual(closed);
});

test("the addresses of one IPv6 network count as one", () => {
  const addressOf = (host: string): string => `2001:db8:0:${host}`;
  expect(closedOf("1::1 busy, 1::2 busy, 1::3 busy, 1::4 busy, 2::1", addressOf)).toEqual([3]);
});
