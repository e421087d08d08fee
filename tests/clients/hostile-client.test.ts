import { join } from "node:path";
import { openClient } from "@destiny/client/calls/open-client";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { keyOf, RawClient, requestOf } from "../support/faults/raw-client.ts";
import { until } from "../support/until.ts";

const TEN_MEGABYTES = 10_000_000;

let cluster: TestCluster;
let honest: KeyValueClient;
let raw: RawClient | undefined;
/** Of the key that the genesis admits. */
let seed: Uint8Array;
const { key: otherKey, name: otherName } = keyOf(new Uint8Array(32).fill(7));

beforeAll(async () => {
  cluster = await TestCluster.start({ replicas: 3, admission: [] });
  seed = readClientKey(join(cluster.local.directory, "client.key"));
  honest = new KeyValueClient(await cluster.client({ seed }));
});
afterAll(() => cluster.close());

/** Whatever a test did, the cluster still commits, and its replicas still agree. */
afterEach(async () => {
  raw?.close();
  await honest.put("after", "all");
  await cluster.converged();
});

const put = (key: string): Uint8Array =>
  encodeOperation(OperationKind.Command, encodePut(key, Buffer.from("1")));

/** Random bytes would sometimes begin with a known type. */
const nonsense = (length: number): Uint8Array => new Uint8Array(length).fill(0x6b);

function refusals(client: RawClient): RefusalCode[] {
  return client.received.flatMap((message) => (message.type === "refusal" ? [message.code] : []));
}

test("a key that the genesis does not list is refused with that reason", async () => {
  const attempt = openClient({ cluster: cluster.local.description, connectMillis: 2_000 });
  await expect(attempt).rejects.toThrow(/does not admit this key/);
  raw = await RawClient.open(cluster, 0);
  raw.sayHello(cluster, otherName, otherKey);
  await until("the refusal", () => refusals(raw!).includes(RefusalCode.NotAdmitted) && raw!.ended);
  expect(await cluster.refusals("-")).toMatchObject({ "client-not-admitted": expect.any(Number) });
});

test("a request that another key signed is refused, and does not execute", async () => {
  const { name, key } = keyOf(seed);
  raw = await RawClient.greet(cluster, 0, name, key);
  const fields = { client: name, timestamp: Date.now() * 64, operations: [put("forged")] };
  raw.send({ type: "submit", request: requestOf(cluster, otherKey, fields) });
  await until("the refusal", () => refusals(raw!).includes(RefusalCode.BadSignature));
  expect((await honest.get("forged")).value).toBeUndefined();
});

test("a message in another client's name ends the connection", async () => {
  raw = await RawClient.greet(cluster, 0, keyOf(seed).name, keyOf(seed).key);
  const fields = { client: otherName, timestamp: 1, operations: [put("impostor")] };
  raw.send({ type: "submit", request: requestOf(cluster, otherKey, fields) });
  await until("the end", () => raw!.ended);
  expect(await cluster.refusals("-")).toMatchObject({ "client-impostor": 1 });
});

test("a stranger who knows a client's session is refused", async () => {
  const { reply } = await honest.put("shown", "in a receipt");
  raw = await RawClient.open(cluster, 0);
  raw.sayHello(cluster, reply.client + reply.request?.session, otherKey);
  await until("an answer", () => raw!.received.length > 0);
  expect(refusals(raw)).toEqual([RefusalCode.BadSignature]);
});

test("a used timestamp with another command is refused, and the first command stays", async () => {
  const { key } = keyOf(seed);
  const { reply } = await honest.put("reused", "first");
  // Only a replica that has executed the put knows its timestamp.
  await cluster.converged();
  const name = reply.client + reply.request?.session;
  for (const replica of [0, 1, 2]) {
    raw = await RawClient.greet(cluster, replica, name, key);
    const fields = { client: name, timestamp: reply.timestamp, operations: [put("reused")] };
    raw.send({ type: "submit", request: requestOf(cluster, key, fields) });
    await until("the refusal", () => refusals(raw!).includes(RefusalCode.TimestampUsed));
    raw.close();
  }
  expect(new TextDecoder().decode((await honest.get("reused")).value)).toBe("first");
});

test("the client library refuses a command of 10 MB before it sends anything", async () => {
  await expect(honest.put("large", new Uint8Array(TEN_MEGABYTES))).rejects.toThrow(
    /a value of 10000000 bytes, above \d+/,
  );
  const client = await cluster.client({ seed: new Uint8Array(seed) });
  const before = await cluster.statuses();
  await expect(client.submit(new Uint8Array(TEN_MEGABYTES))).rejects.toThrow(/at most 524288 bytes/);
  await expect(client.submit(new Uint8Array(TEN_MEGABYTES))).rejects.toMatchObject({
    code: RefusalCode.Malformed,
    replicas: [],
  });
  expect((await cluster.statuses()).map(({ refused }) => refused)).toEqual(
    before.map(({ refused }) => refused),
  );
});

test("10 MB over a client's connection are refused at their length", async () => {
  raw = await RawClient.greet(cluster, 1, keyOf(seed).name, keyOf(seed).key);
  const frame = Buffer.alloc(4 + TEN_MEGABYTES);
  frame.writeUInt32LE(TEN_MEGABYTES);
  raw.write(frame);
  await until("the refusal", () => refusals(raw!).includes(RefusalCode.Malformed) && raw!.ended);
  expect(await cluster.refusals("-")).toMatchObject({ "client-frame-length": 1 });
});

test("bytes that are no TLS, no hello or no message end their connection and are counted", async () => {
  raw = await RawClient.open(cluster, 2);
  raw.write(Buffer.concat([Buffer.of(40, 0, 0, 0), nonsense(40)]));
  await until("the end", () => raw!.ended);
  raw = await RawClient.greet(cluster, 2, keyOf(seed).name, keyOf(seed).key);
  raw.write(Buffer.concat([Buffer.of(40, 0, 0, 0), nonsense(40)]));
  await until("the end", () => raw!.ended);
  expect(await cluster.refusals("-")).toMatchObject({ "client-hello": 1, "client-malformed": 1 });
});

test("a malformed operation fails alike at every replica, with a proof", async () => {
  const client = await cluster.client({ seed });
  for (const operation of [
    nonsense(100),
    new Uint8Array(0),
    encodeOperation(OperationKind.Command, nonsense(9)),
  ]) {
    const { outcomes, proof } = await client.submit(operation);
    expect(outcomes).toEqual([{ ok: false, code: OutcomeCode.Malformed }]);
    expect(proof).not.toBeNull();
  }
});
