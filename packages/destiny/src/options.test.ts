import { openClient } from "@destiny/client/calls/open-client";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { connect as connectInBrowser } from "./browser/connect.ts";
import { Connection } from "./connection.ts";
import { collection, connect, defineService, event, revertTo } from "./index.ts";
import * as lab from "./lab.ts";
import { testService } from "./testing.ts";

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
  const refusal = (text: string) => ({ code: "BAD_CONFIGURATION", message: expect.stringContaining(text) });
  await expect(connect({}, { readOnly: true } as never)).rejects.toMatchObject(
    refusal('no option "readOnly"'),
  );
  await expect(connect({}, 5000 as never)).rejects.toMatchObject(refusal("must be an object"));
  await expect(connectInBrowser({}, { gateway: "/" } as never)).rejects.toMatchObject(
    refusal('no option "gateway" (did you mean "gateways"?)'),
  );
});

const { db } = stubConnection();
const definition = { name: "a", initial: () => ({}), commands: {} };
const mine = lab.defineProtocol({ name: "mine", agreement: lab.sbft });

test.each<[wrong: string, meant: string, call: (options: never) => unknown]>([
  ["querys", "queries", (options) => defineService({ ...definition, ...(options as object) })],
  ["covert", "convert", (options) => revertTo(counter, options)],
  ["Now", "now", (options) => testService(counter, options)],
  ["afer", "after", (options) => db.events(null, options).next()],
  ["prefx", "prefix", (options) => db.watch(options).next()],
  ["ttlMilis", "ttlMillis", (options) => db.lock("a", options)],
  ["revers", "reverse", (options) => db.entries(options).next()],
  ["seed", "seeds", (options) => lab.check("destiny", options)],
  ["replica", "replicas", (options) => lab.protocolSuite("destiny", options)],
  ["second", "seconds", (options) => lab.simulate("destiny", options)],
  ["region", "regions", (event) => lab.simulate("destiny", { events: [event] })],
  ["size", "sizes", (options) => lab.agreementSuite(mine, options)],
  ["newview", "newView", (options) => lab.viewChangeSuite(mine, options)],
  ["fastpath", "fastPath", (options) => lab.defineProtocol(options)],
  ["authenticaton", "authentication", (options) => lab.pbft(options)],
  ["orders", "order", (options) => lab.dqbft(options)],
  ["rotate", "rotates", (options) => lab.mirbft(lab.sbft, options)],
])("the option %s is refused, and %s is suggested", async (wrong, meant, call) => {
  const calling = async () => call({ [wrong]: 1 } as never);
  await expect(calling()).rejects.toThrow(`no option "${wrong}" (did you mean "${meant}"?)`);
});

test("event refuses a schema, which it would not check, and collection refuses options", () => {
  expect(() => Reflect.apply(collection, null, [{ indexes: {} }])).toThrow("takes no options");
  expect(() => Reflect.apply(event, null, [z.string()])).toThrow("takes no options and no schema");
});

test("the lower client library refuses an unknown option", async () => {
  const client = await openClient({ cluster, links, awaitReplicas: false });
  const put = client.submit(Uint8Array.of(0), { ifAbsent: true, deadlineMillis: 50 } as never);
  await expect(put).rejects.toThrow('no option "ifAbsent"');
  await client.close();
});
