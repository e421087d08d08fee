import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import type { ClientConnection } from "./client-connection.ts";
import { ClientRegistry } from "./client-registry.ts";

const connectionOf = (source: string) => ({ source, open() {} }) as unknown as ClientConnection;
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}/${at}`);

/** A certified key is named `organisation/user/device`. */
function open(keys: readonly string[]) {
  const registry = new ClientRegistry((key) => {
    const [organisation = "", user] = key.split("/");
    return user === undefined ? key : userIdOf(organisation, user, digestOf);
  });
  const accesses = keys.map((key) => {
    const connection = connectionOf(key);
    registry.addConnection(connection);
    return registry.add(key, connection);
  });
  return { accesses, displacedBy: (key: string) => registry.beyondShare(key, connectionOf(key), 4)?.source };
}

test("a full server closes a connection of the largest organisation for others, and none for that one", () => {
  const { displacedBy } = open([...numbered("rival", 6), ...numbered("acme", 20)]);
  expect(["rival/new", "listed", "acme/new"].map(displacedBy)).toEqual(["acme/0", "acme/0", undefined]);
});

test("within an organisation, the user with the most hellos gives way", () => {
  const { displacedBy } = open([...numbered("acme", 20), ...numbered("acme/ann", 6)]);
  expect(["listed", "acme/new", "acme/ann/new"].map(displacedBy)).toEqual([
    "acme/ann/0",
    "acme/ann/0",
    undefined,
  ]);
});

test.each([false, true])("an organisation has one budget for large frames (anyone: %s)", (admitsAnyone) => {
  const { accesses } = open([...numbered("acme", 20), "rival/0", "listed"]);
  expect(new Set(accesses.map((access) => access.accountIn({ admitsAnyone }))).size).toBe(3);
});
