import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { areValidMoves } from "../../../ordering/batch-validity.ts";
import { encodeOrderValue, orderListOf } from "../../../ordering/dqbft/order-value.ts";
import { assignCheck, clientStatementOf } from "../../../wire/clients/client-checks.ts";
import { EVICTED_SESSIONS, readClient, writeClient } from "../../../wire/clients/client-id.ts";
import { Request } from "../../../wire/clients/request.ts";
import { AssignRequest } from "../../../wire/peers/messages.ts";
import { Reader } from "../../../wire/reader.ts";
import { Value } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const KEY = "k".repeat(32);
const SESSION = KEY + "s".repeat(16);
const signature = new Uint8Array(64);
const moveOf = (client: string) => new AssignRequest({ client, coordinator: 1, nonce: 2, signature });

function decodedRequestOf(client: string): Request {
  const fields = { client, timestamp: 9, predecessor: 4, operations: [Uint8Array.of(1), Uint8Array.of(2)] };
  const { bytes } = Request.create(fields, digestOf, () => signature);
  return Request.read(new Reader(new Writer().bytes(bytes).finish()), digestOf);
}

test.each([
  ["a key", KEY, 32],
  ["a session", SESSION, 64],
  ["a forged key that begins with the mark of a session", "\xffclient session\xff".repeat(2), 64],
])("the id of %s is read as it was written", (_, client, length) => {
  const bytes = writeClient(new Writer(), client).finish();
  expect([readClient(new Reader(bytes)), bytes.length]).toEqual([client, length]);
});

test("a decoded request of a session has its identity, its predecessor and its operations", () => {
  const { client, identity, predecessor, operations } = decodedRequestOf(SESSION);
  expect([client, identity, predecessor, operations.join()]).toEqual([SESSION, KEY, 4, "1,2"]);
});

test("a request that names a reserved session cannot be decoded", () => {
  for (const session of [EVICTED_SESSIONS, "\0".repeat(16)])
    expect(() => decodedRequestOf(KEY + session)).toThrow("an invalid client session");
});

test("the signature of an assignment holds for one session of its key only", () => {
  const signed = [KEY, SESSION, KEY + "t".repeat(16)].map((client) =>
    clientStatementOf(assignCheck(moveOf(client)).statement, { cluster: KEY, configuration: 0 }).join(),
  );
  expect(new Set(signed).size).toBe(3);
});

test("a proposal with a session's assignment is valid", () => {
  const request = Object.assign(moveOf(SESSION), { valid: true });
  const value = Value.of(encodeOrderValue([{ type: "assign", request }], digestOf).bytes, digestOf);
  expect(orderListOf(value).entries).toMatchObject([{ request: { client: SESSION } }]);
  expect(areValidMoves([request])).toBe(true);
});
