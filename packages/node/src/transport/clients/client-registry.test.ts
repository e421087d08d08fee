import { expect, test } from "vitest";
import type { ClientConnection } from "./client-connection.ts";
import { ClientRegistry } from "./client-registry.ts";

const sessionOf = (identity: string, number: number): string =>
  identity.repeat(32) + `${number}`.padStart(16);
const connectionOf = (client: string) =>
  ({ proven: true, clients: new Set([client]) }) as unknown as ClientConnection;

test("an identity with many sessions gives up its oldest connection to another identity, and none to itself", () => {
  const registry = new ClientRegistry();
  const connections = [1, 2, 3, 4, 5].map((number) => connectionOf(sessionOf("a", number)));
  for (const each of connections) for (const client of each.clients) registry.add(client, each);
  const displacedBy = (client: string) => registry.beyondShare(client, connectionOf(client), 4);

  expect(displacedBy(sessionOf("a", 6))).toBeUndefined();
  expect(displacedBy(sessionOf("b", 1))).toBe(connections[0]);
  registry.remove(connections[0] as ClientConnection);
  expect(displacedBy(sessionOf("b", 1))).toBeUndefined();
});
