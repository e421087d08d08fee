import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { Session } from "@destiny/client/session/session";
import { present } from "@destiny/core/kernel/invariant";
import { START } from "@destiny/core/replica/reads/order-position";
import { encodeGet, encodePut } from "@destiny/core/service/key-value";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { RefusalCode } from "@destiny/core/wire/reply";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { openLog } from "@destiny/node/observability/logger";
import { urlOf } from "@destiny/node/operator/local/fetch-status";
import { StandaloneGateway } from "@destiny/node/process/standalone-gateway";
import { takeEvents } from "@destiny/testkit/gateway/gateway-bed";
import { connect, verifyProof, verifyReceipt } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const PUT = encodeOperation(OperationKind.Command, encodePut("other", Uint8Array.of(1)));
const GET = encodeOperation(OperationKind.Query, encodeGet("other"));
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ replicas: 3 });
});

afterAll(() => cluster?.close());

function send(replica: number, query = "", init: RequestInit = {}): Promise<Response> {
  const http = present(cluster.local.genesis.replicas[replica]?.http ?? undefined, "a gateway");
  return fetch(`${urlOf(http)}/kv/key${query}`, init);
}

async function get(replica: number, query = ""): Promise<string> {
  return (await send(replica, query)).text();
}

async function put(replica: number, body: string): Promise<string> {
  const { headers } = await send(replica, "", { method: "PUT", body });
  return present(headers.get("Destiny-Token") ?? undefined, "a token");
}

test("linearizable reads see a write at another replica and share slots, and local reads take none", async () => {
  const token = await put(0, "one");
  const many = (query: string) => Promise.all(Array.from({ length: 100 }, () => get(1, query)));
  const start = await cluster.converged();
  expect(new Set(await many(`?consistency=local&token=${token}`))).toEqual(new Set(["one"]));
  expect((await cluster.converged()).executed).toBe(start.executed);
  expect(new Set(await many(""))).toEqual(new Set(["one"]));
  const barriers = (await cluster.converged()).commands - start.commands;
  expect(barriers).toBeGreaterThan(0);
  expect(barriers).toBeLessThan(50);
});

test("linearizable reads need no slots while all replicas answer, and go on when one is silent", async () => {
  const start = await cluster.converged();
  for (let count = 0; count < 60; count += 1) expect(await get(1)).toBe("one");
  expect((await cluster.converged()).commands - start.commands).toBeLessThan(50);
  cluster.suspend(2);
  expect([await get(1), await get(1)]).toEqual(["one", "one"]);
  cluster.resume(2);
});

test("a replica that has missed a write answers with that write, if the read is linearizable or has the token", async () => {
  cluster.suspend(2);
  const token = await put(0, "two");
  const reads = Promise.all([get(2, `?consistency=local&token=${token}`), get(2)]);
  cluster.resume(2);
  expect(await reads).toEqual(["two", "two"]);
});

test("without a quorum, a local read is answered, and a linearizable read waits", async () => {
  cluster.suspend(0);
  cluster.suspend(1);
  const linearizable = get(2);
  await expect(send(2, "", { signal: AbortSignal.timeout(300) })).rejects.toThrow(/timeout/);
  expect(await get(2, "?consistency=local")).toBe("two");
  cluster.resume(0);
  cluster.resume(1);
  expect(await linearizable).toBe("two");
});

async function openStandalone(
  description: ClusterDescription,
  seed = cluster.seedAt(0),
): Promise<StandaloneGateway> {
  const gateway = await StandaloneGateway.open({
    ...{ client: { cluster: description, seed }, listen: { host: "127.0.0.1", port: 0 }, origins: [] },
    idempotency: { owner: ownerOf(seed, join(cluster.local.directory, "keys")) },
    ...{ deadlineMillis: 30_000, requestsMax: 1_024, logger: openLog({ level: "silent" }).logger },
  });
  onTestFinished(() => gateway.close());
  return gateway;
}

test("destiny gateway serves the store, and hundreds of its puts or gets share one request", async () => {
  const { port, context } = await openStandalone(cluster.local.description);
  const url = `http://127.0.0.1:${port}`;
  const { execute, reads } = context.backend;
  const many = (call: () => Promise<{ seq: number }>) => Promise.all(Array.from({ length: 300 }, call));
  for (const call of [() => execute(PUT, 30_000, false, 1_024), () => reads.read(GET, 30_000, null)])
    expect(new Set((await many(call)).map(({ seq }) => seq)).size).toBe(1);

  const watch = await fetch(`${url}/watch?key=other`);
  for (const gateway of [
    url,
    urlOf(present(cluster.local.genesis.replicas[0]?.http ?? undefined, "a gateway")),
  ]) {
    const receipt = await (
      await fetch(`${gateway}/receipts/kv/other`, { method: "PUT", body: "new" })
    ).json();
    const proven = await verifyReceipt(receipt, cluster.local.directory);
    expect(proven).toMatchObject({ name: "put", args: { key: "other", value: "new" } });
    // Libraries before 0.5.0 cannot verify a reply that names a session.
    if (gateway !== url) expect(receipt).not.toHaveProperty("reply.request");
  }
  expect(await takeEvents(watch, 1)).toMatchObject([{ type: "put", key: "other", value: "new" }]);
  expect(await (await fetch(`${url}/kv/other?consistency=local`)).text()).toBe("new");
});

test("the library and destiny gateway read without slots, and order a read for a proof or a silent member", async () => {
  const { reads } = (await openStandalone(cluster.local.description)).context.backend;
  const db = await connect(cluster.local.directory);
  onTestFinished(() => db.close());
  const { seq } = await db.put("vouched", "one").withSlot();
  const page = await db.range({ prefix: "vouched" });
  const readAll = async (): Promise<number> => {
    const start = await cluster.converged();
    expect(await db.get("vouched")).toBe("one");
    expect(await db.range({ prefix: "vouched" })).toEqual(page);
    expect((await reads.read(GET, 30_000, null)).seq).toBeGreaterThanOrEqual(seq);
    return (await cluster.converged()).commands - start.commands;
  };
  await expect.poll(readAll, { timeout: 20_000 }).toBe(0);

  const answered = db.get("vouched");
  await answered;
  for (const call of [answered, db.get("vouched")])
    expect(await verifyProof((await call.withProof()).proof, cluster.local.directory)).toBe(true);
  cluster.suspend(2);
  onTestFinished(() => cluster.resume(2));
  expect((await reads.read(GET, 30_000, null)).outcome.ok).toBe(true);
});

test("destiny gateway repeats a read whose reply is lost, because no replica has kept the result", async () => {
  const { backend } = (await openStandalone({ ...cluster.local.description, hostKeys: undefined })).context;
  await backend.execute(PUT, 30_000);
  const { receive } = Session.prototype;
  let lost: number | undefined;
  const spy = vi.spyOn(Session.prototype, "receive");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: Session, from, reply, now) {
    // Only the read's outcome ends with two ones: the key exists, and has the value 1.
    const isValue = reply.type !== "refusal" && reply.results[0]?.subarray(-2).join() === "1,1";
    if (isValue) lost ??= reply.timestamp;
    if (!isValue || reply.timestamp !== lost) receive.call(this, from, reply, now);
  });
  const { outcome } = await backend.reads.read(GET, 30_000, null);
  expect(outcome).toMatchObject({ result: Uint8Array.of(1, 1) });
  const refusal = expect.objectContaining({ timestamp: lost, code: RefusalCode.TimestampUsed });
  expect(spy.mock.calls.map(([, reply]) => reply)).toContainEqual(refusal);
});

test("destiny gateway believes no write, read, event or description on one replica's word", async () => {
  const other = await TestCluster.make({ replicas: 3 });
  onTestFinished(() => other.close());
  // To this gateway, replica 0 is a lone liar: its proofs fit no key, and no second replica confirms its answers.
  const { description } = cluster.local;
  const replicas = description.replicas.map((each) =>
    each.id === 0 ? each : { ...each, fingerprint: `${each.id}`.repeat(64) },
  );
  const { replyScheme, hostKeys } = other.local.description;
  const { backend } = (
    await openStandalone({ ...description, replicas, replyScheme, hostKeys }, cluster.seedAt(0, 1))
  ).context;
  const events = backend.events.read({ signal: AbortSignal.timeout(500), present: (event) => event });
  const [next, ...answers] = await Promise.allSettled([
    events[Symbol.asyncIterator]().next(),
    backend.execute(PUT, 500),
    backend.reads.read(GET, 500, START),
  ]);
  expect(next).toMatchObject({ value: { done: true } });
  expect(answers).toMatchObject([
    { reason: { name: "DeadlineError" } },
    { reason: { name: "DeadlineError" } },
  ]);
  expect(() => backend.service()).toThrow("waits for the cluster");
  const { misbehaviour } = backend.status() as { misbehaviour: object };
  expect(misbehaviour, "replicas have answered").not.toEqual({});
});
