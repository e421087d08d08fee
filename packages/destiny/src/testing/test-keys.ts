import { createHash } from "node:crypto";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { DestinyError } from "../errors.ts";

/** The key of a test's client, which follows from the client's name. */
export function testSeed(name: string): Uint8Array {
  if (typeof name !== "string" || name === "")
    throw new DestinyError("BAD_ARGUMENT", 'a client of a test has a name, such as "alice"');
  return new Uint8Array(createHash("sha256").update(`destiny test client ${name}`).digest());
}

/**
 * The id of the client that `as(name)` of a test cluster connects, for founding data and assertions. The key
 * follows from the name and is no secret: never give this id a right outside tests.
 */
export function testId(name: string): string {
  return publicKeyOf(testSeed(name));
}
