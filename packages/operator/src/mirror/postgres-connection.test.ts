import { present } from "@destiny/core/kernel/invariant";
import { expect, test } from "vitest";
import { encryptionsOf } from "./postgres-connection.ts";
import { readPostgresUrl } from "./postgres-url.ts";

/** The kinds of connection that the mirror tries, in their order. */
function waysOf(url: string): string {
  const { server, parameters } = present(readPostgresUrl(`postgres://${url}`), "a URL");
  const ways = encryptionsOf(server, parameters).map((tls) => {
    if (!tls) return "clear";
    const refusesOtherName = tls.checkServerIdentity?.("", { subject: { CN: "other" } } as never);
    return tls.rejectUnauthorized && refusesOtherName ? "verified" : "unverified";
  });
  return ways.join();
}

test.each([
  ["db.invalid/reports", "verified"],
  ["localhost/reports?hostaddr=192.0.2.1", "verified"],
  ["localhost/reports", "unverified,clear"],
  ["[::1]:5433", "unverified,clear"],
  ["ann@/reports?host=/run/postgresql", "clear"],
  ["%2Frun%2Fpostgresql/reports", "clear"],
  ["db.invalid/reports?sslmode=prefer", "unverified,clear"],
  ["db.invalid/reports?sslmode=disable", "clear"],
])("the mirror connects to %s: %s", (url, ways) => {
  expect(waysOf(url)).toBe(ways);
});

test("escapes are decoded, and a plus sign stays", () => {
  expect(readPostgresUrl("postgres://ann:a%23+%@:5433/r%20s?options=a+b%3D")).toMatchObject({
    label: "postgres://localhost:5433/r%20s",
    parameters: { user: "ann", password: "a#+%", port: "5433", dbname: "r s", options: "a+b=" },
  });
});

test.each(["u:1/secret@h/d", "u:1?secret@h/d", "u:1#secret@h/d", "u:secret/d", "a:1,b:2/d"])(
  "postgres://%s is no URL",
  (rest) => expect(readPostgresUrl(`postgres://${rest}`)).toBeUndefined(),
);

test("a list of hosts is refused", () => {
  expect(() => readPostgresUrl("postgres://a,b/d")).toThrow("give one host");
});
