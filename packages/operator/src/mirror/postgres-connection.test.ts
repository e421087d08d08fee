import { present } from "@destiny/core/kernel/invariant";
import { expect, test } from "vitest";
import { encryptionsOf } from "./postgres-connection.ts";
import { readPostgresUrl } from "./postgres-url.ts";

/** The kinds of connection that the mirror tries for each server, in their order. */
function waysOf(url: string): string {
  const { servers, parameters } = present(readPostgresUrl(`postgres://${url}`), "a URL");
  const ways = servers.map((server) =>
    encryptionsOf(server, parameters).map((tls) => {
      if (!tls) return "clear";
      const refusesOtherName = tls.checkServerIdentity?.("", { subject: { CN: "other" } } as never);
      return tls.rejectUnauthorized && refusesOtherName ? "verified" : "unverified";
    }),
  );
  return ways.join("; ");
}

test.each([
  ["db.invalid/reports", "verified"],
  ["localhost/reports?hostaddr=192.0.2.1", "verified"],
  ["localhost,db.invalid/reports", "unverified,clear; verified"],
  ["%2Frun%2Fpostgresql/reports", "clear"],
  ["db.invalid/reports?sslmode=prefer", "unverified,clear"],
  ["db.invalid/reports?sslmode=disable", "clear"],
])("the mirror connects to %s: %s", (url, ways) => {
  expect(waysOf(url)).toBe(ways);
});
