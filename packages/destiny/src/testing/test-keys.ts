import { createHash } from "node:crypto";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { collectNames, readName } from "@destiny/node/genesis/client-names";
import type { ClientNames } from "@destiny/node/genesis/genesis";
import { badArgument } from "../errors.ts";

/** The key of a test's client, which follows from the client's name. */
export function testSeed(name: string): Uint8Array {
  if (typeof name !== "string" || name === "")
    throw badArgument('a client of a test has a name, such as "alice"');
  return new Uint8Array(createHash("sha256").update(`destiny test client ${name}`).digest());
}

/**
 * The id of the client that `client(name)` gives in a test, for founding data and assertions. The key
 * follows from the name and is no secret: never give this id a right outside tests.
 */
export function testId(name: string): string {
  return publicKeyOf(testSeed(name));
}

/** Reads the option `names` of a test. */
export function testNames(names: Readonly<Record<string, readonly string[]>> = {}): ClientNames {
  if (
    Object.prototype.toString.call(names) !== "[object Object]" ||
    !Object.values(names).every(Array.isArray)
  )
    throw badArgument('the option names must list the clients of each name, such as { acme: ["alice"] }');
  return collectNames(
    Object.entries(names).flatMap(([name, clients]) =>
      clients.map((client) => [testId(client), readName(name, "the option names")] as const),
    ),
  );
}
