import { openClient } from "@destiny/client/calls/open-client";
import { KeyValueClient } from "@destiny/client/key-value-client";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { expect, test, vi } from "vitest";
import { Connection } from "./connection.ts";
import { defineService } from "./define-service.ts";
import { openConnection } from "./open-connection.ts";

const counter = defineService({
  name: "counter",
  initial: () => ({ count: 0 }),
  commands: { add: (state) => (state.count += 1) },
});
const address = { clientHost: "127.0.0.1", clientPort: 9, fingerprint: "00".repeat(32) };
const cluster = new ScriptedCluster(3).description(
  [0, 1, 2].map((id) => ({ id, ...address })),
  true,
);
const links = { open: () => null };

function stubConnection() {
  const execute = vi.fn(() => Promise.reject(new Error("sent")));
  return { execute, db: new Connection({ id: "00", execute, close: async () => undefined }) };
}

test.each([
  [{ ifAbsent: true }, 'no option "ifAbsent"'],
  [{ timeoutMillis: 5, ttl: 0 }, 'no option "ttl"'],
  [Object.create({ ifMatch: "1" }), 'no option "ifMatch"'],
  ["NX", "must be an object"],
  [60, "must be an object"],
  [null, "must be an object"],
  [AbortSignal.abort(), "must be an object"],
])("a call with the unknown option %o is refused, and nothing is sent", async (unknown, text) => {
  const { db, execute } = stubConnection();
  const options = unknown as never;
  const refusal = { code: "BAD_ARGUMENT", mayHaveExecuted: false, message: expect.stringContaining(text) };
  await expect(db.put("k", "v", options)).rejects.toMatchObject(refusal);
  await expect(db.get("k", options)).rejects.toMatchObject(refusal);
  await expect(db.getBytes("k", options)).rejects.toMatchObject(refusal);
  await expect(db.delete("k", options)).rejects.toMatchObject(refusal);
  await expect(counter(db, options).add()).rejects.toMatchObject(refusal);
  expect(execute).not.toHaveBeenCalled();
});

test("a call with known options, or with undefined ones, is sent", async () => {
  const options = { timeoutMillis: 5, signal: new AbortController().signal, ifAbsent: undefined };
  await expect(stubConnection().db.put("k", "v", options)).rejects.toThrow("sent");
});

test("connect refuses an unknown option", async () => {
  const options = { readOnly: true, connectTimeoutMillis: 50 };
  await expect(openConnection({ cluster, links }, options)).rejects.toMatchObject({
    code: "BAD_CONFIGURATION",
    message: expect.stringContaining('no option "readOnly"'),
  });
});

test("the lower client library refuses an unknown option", async () => {
  const client = await openClient({ cluster, links, awaitReplicas: false });
  const put = new KeyValueClient(client).put("k", "v", { ifAbsent: true, deadlineMillis: 50 } as never);
  await expect(put).rejects.toThrow('no option "ifAbsent"');
  await client.close();
});
