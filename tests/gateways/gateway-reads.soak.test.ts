import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@destiny/client/calls/client";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { withEarlier } from "@destiny/client/epochs/vouching";
import { toProof } from "@destiny/client/evidence/proof";
import { Session } from "@destiny/client/session/session";
import { present } from "@destiny/core/kernel/invariant";
import { encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { START } from "@destiny/core/replica/base/order-position";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { openLog } from "@destiny/node/observability/logger";
import { StandaloneGateway } from "@destiny/node/process/gateway/standalone-gateway";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { takeEvents } from "@destiny/testkit/gateway/gateway-bed";
import { connect, verifyProof, verifyReceipt } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { lateProof, sharedProofs } from "../support/faults/late-proof.ts";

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
  const barriersOfReads = async (): Promise<number> => {
    const start = await cluster.converged();
    for (let count = 0; count < 60; count += 1) expect.soft(await get(1)).toBe("one");
    return (await cluster.converged()).commands - start.commands;
  };
  // While one replica lags, an ordered barrier is faster than a poll.
  await expect.poll(barriersOfReads, { timeout: 60_000 }).toBeLessThan(50);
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
    client: { cluster: description, seed },
    listen: { host: "127.0.0.1", port: 0 },
    origins: [],
    idempotency: { owner: ownerOf(seed, join(cluster.local.directory, "keys")) },
    deadlineMillis: 30_000,
    requestsMax: 1_024,
    logger: openLog({ level: "silent" }).logger,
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
  }
  expect(await takeEvents(watch, 1)).toMatchObject([{ type: "put", key: "other", value: "new" }]);
  expect(await (await fetch(`${url}/kv/other?consistency=local`)).text()).toBe("new");
});

/** Four reads of one bundle, which were answered without a slot. */
async function answeredReads() {
  const db = await connect(cluster.local.directory);
  onTestFinished(() => db.close());
  const { seq } = await db.put("late", "one").withSlot();
  const read = async () => {
    const start = await cluster.converged();
    const calls = [db.get("absent"), db.get("late"), db.range({ prefix: "late" }), db.get("late")] as const;
    await Promise.all(calls);
    expect((await cluster.converged()).commands).toBe(start.commands);
    return calls;
  };
  return { db, seq, calls: await vi.waitFor(read, { timeout: 20_000 }) };
}

test("an answered read keeps its value in withProof and withSlot, after a write and after close", async () => {
  const { directory, description } = cluster.local;
  const { db, seq, calls } = await answeredReads();
  const [unchanged, changed, , closed] = calls;
  const write = await db.put("late", "two").withSlot();
  expect((await unchanged.withProof()).proof.reply).toHaveProperty("proof.aggregate");
  const { proof } = await changed.withProof();
  await db.close();
  for (const call of calls) {
    const value = await call;
    const proven = await call.withProof();
    const slot = await call.withSlot();
    expect([proven.value, slot.value]).toEqual([value, value]);
    expect(slot.seq).toBeGreaterThanOrEqual(seq);
    expect(slot.seq).toBeLessThan(write.seq);
    expect(await verifyProof(JSON.parse(JSON.stringify(proven.proof)), directory)).toBe(true);
  }
  expect(JSON.stringify(proof)).not.toContain(toHex(Buffer.from("absent")));
  const file = join(directory, "late.json");
  const slot = (await closed.withSlot()).seq;
  writeFileSync(file, JSON.stringify(proof));
  const { stdout } = await destiny("verify", file, "--json", "--dir", directory);
  expect(JSON.parse(stdout)).toMatchObject({ valid: true, caller: db.id, seq: slot, result: "one" });
  expect((await destiny("verify", file, "--dir", directory)).stdout).toContain(
    `after slot ${slot}, as a read that took no slot`,
  );

  const next = { ...description, epoch: 1, hostKeys: description.hostKeys?.toReversed() };
  const endedAt = (slotsBefore: number) =>
    clusterDescriptionToJson(withEarlier({ ...next, slotsBefore }, description));
  expect(await verifyProof(proof, endedAt(slot))).toBe(true);
  expect(await verifyProof(proof, endedAt(slot - 1))).toBe(false);
});

test("separate clients' reads share the members' signatures, and each has its proof", async () => {
  const { directory } = cluster.local;
  const proofs = await sharedProofs(cluster);
  for (const proof of proofs) expect(await verifyProof(proof, directory)).toBe(true);
  const file = join(directory, "shared.json");
  writeFileSync(file, JSON.stringify(proofs[1]));
  const { stdout } = await destiny("verify", file, "--json", "--dir", directory);
  expect(JSON.parse(stdout)).toMatchObject({ valid: true, result: "one" });
});

test("without fastReads, a late proof is a certificate", async () => {
  const db = await connect(cluster.local.directory, { fastReads: false });
  onTestFinished(() => db.close());
  for (let read = 0; read < 3; read += 1) expect(await lateProof(db)).toHaveProperty("proof.aggregate");
});

test("a changed proof of vouches is refused, also if its caller has signed the change", async () => {
  const { db, calls } = await answeredReads();
  await db.close();
  const spy = vi.spyOn(Client.prototype, "withVouches");
  onTestFinished(() => spy.mockRestore());
  const { reply } = (await calls[2].withProof()).proof;
  const holds = (change: object) => verifyProof({ ...reply, ...change }, cluster.local.directory);
  const { seq, entry, results, vouches } = Object(reply);
  const flip = (hex: string, at = 0) => hex.slice(0, at) + (hex[at] === "0" ? "1" : "0") + hex.slice(at + 1);
  const inner = [
    { index: 0 },
    { form: 1 },
    { form: 254 },
    { members: "" },
    { bundle: flip(vouches.bundle) },
    { signature: flip(vouches.signature) },
  ];
  expect(await holds({})).toBe(true);
  for (const change of [
    ...[{ seq: seq + 1 }, { entry: entry + 1 }, { timestamp: 1 }, { client: flip(db.id) }],
    ...[{ vouches: null }, { results: [...results, ...results] }],
    ...inner.map((each) => ({ vouches: { ...vouches, ...each } })),
    // These include the bytes of the revision, which members sign apart from the result.
    ...Array.from(results[0], (_, at) => ({ results: [flip(results[0], at)] })),
  ])
    expect(await holds(change), JSON.stringify(change)).toBe(false);

  const [answer, { evidence, index }] = present(spy.mock.calls[0], "a proof of vouches");
  const neighbour = (spy.mock.contexts[0] as Client).withVouches(answer, { evidence, index: index - 1 });
  expect(Object(toProof(neighbour, 0, "store").reply).vouches.signature).not.toBe(vouches.signature);
  const all = evidence.vouches;
  for (const list of [all, all.slice(0, 2), all.with(2, present(all[0], "a vouch"))]) {
    const signed = (spy.mock.contexts[0] as Client).withVouches(answer, {
      evidence: { ...evidence, vouches: list },
      index,
    });
    expect(await holds(toProof(signed, 0, "store").reply)).toBe(list === all);
  }
});

test("the library and destiny gateway read without slots, and order a read for a proof or a silent member", async () => {
  const { reads } = (await openStandalone(cluster.local.description)).context.backend;
  const db = await connect(cluster.local.directory);
  onTestFinished(() => db.close());
  await Promise.all([1, 2, 3].map((number) => db.put(`vouched/${number}`, "more")));
  const { seq } = await db.put("vouched", "one").withSlot();
  const page = await db.range({ prefix: "vouched" });
  const readAll = async (): Promise<number> => {
    const start = await cluster.converged();
    expect(await db.get("vouched")).toBe("one");
    expect(await db.range({ prefix: "vouched" })).toEqual(page);
    const entries = [];
    for await (const entry of db.entries({ prefix: "vouched", limit: 1, readAhead: true }))
      entries.push(entry);
    expect(entries).toEqual(page.entries);
    expect((await reads.read(GET, 30_000, null)).seq).toBeGreaterThanOrEqual(seq);
    return (await cluster.converged()).commands - start.commands;
  };
  await expect.poll(readAll, { timeout: 20_000 }).toBe(0);

  expect((await db.get("vouched").withProof()).proof.reply).toHaveProperty("proof.aggregate");
  cluster.suspend(2);
  onTestFinished(() => cluster.resume(2));
  expect((await reads.read(GET, 30_000, null)).outcome.ok).toBe(true);
});

test("withProof() gives a proof although every copy of the coordinator's proof is lost", async () => {
  const db = await connect(cluster.local.directory, { coordinator: 0, timeoutMillis: 60_000 });
  onTestFinished(() => db.close());
  const { receive } = Session.prototype;
  const spy = vi.spyOn(Session.prototype, "receive");
  onTestFinished(() => spy.mockRestore());
  // A replica forwards one copy with each plain reply, so two proofs in a row show that it has made one itself.
  const lastTypes = new Map<number, string>();
  spy.mockImplementation(function (this: Session, from, reply, now) {
    const isLost = from === 0 || (reply.type === "proven" && lastTypes.get(from) !== "proven");
    lastTypes.set(from, reply.type);
    if (!isLost) receive.call(this, from, reply, now);
  });
  const { proof } = await db.put("proven again", "1").withProof();
  expect(await verifyProof(proof, cluster.local.directory)).toBe(true);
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
  const hasHeardLie = (): boolean =>
    Object.keys((backend.status() as { misbehaviour: object }).misbehaviour).length > 0;
  // A missed deadline shows nothing until replica 0 has answered within it.
  let millis = 250;
  do {
    millis *= 2;
    expect(millis, "the time that replica 0 needs to answer").toBeLessThan(60_000);
    const events = backend.events.read({ signal: AbortSignal.timeout(millis), present: (event) => event });
    const [next, ...answers] = await Promise.allSettled([
      events[Symbol.asyncIterator]().next(),
      backend.execute(PUT, millis),
      backend.reads.read(GET, millis, START),
    ]);
    expect(next).toMatchObject({ value: { done: true } });
    expect(answers).toMatchObject([
      { reason: { name: "DeadlineError" } },
      { reason: { name: "DeadlineError" } },
    ]);
    expect(() => backend.service()).toThrow("waits for the cluster");
  } while (!hasHeardLie());
});

async function counted(url: string, series: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`destiny_${series} `))?.split(" ")[1]);
}

test("the metrics of gateways and replicas give the way of each read, and the reason for a slot", async () => {
  const gateway = `http://127.0.0.1:${(await openStandalone(cluster.local.description)).port}`;
  const replicas = cluster.local.genesis.replicas.map(({ http }) =>
    urlOf(present(http ?? undefined, "a gateway")),
  );
  const own = present(replicas[1], "a replica");
  /** Reads until the count grows at the gateway that is asked, or at these replicas. */
  const expectCounted = async (url: string, way: string, reason: string, at?: string[]): Promise<void> => {
    const series = `${at ? "client_" : ""}reads_total{way="${way}",reason="${reason}"}`;
    const counts = () => Promise.all((at ?? [url]).map((each) => counted(each, series)));
    const before = await counts();
    const read = async (): Promise<number[]> => {
      expect.soft(await (await fetch(`${url}/kv/key`)).text()).toBe("counted");
      return counts();
    };
    await expect.poll(read, { timeout: 30_000, message: series }).not.toEqual(before);
  };
  await put(0, "counted");
  for (const url of [gateway, own]) await expectCounted(url, "members", "present");
  await expectCounted(gateway, "members", "present", replicas);
  await get(1, "?consistency=local");
  for (const labels of ['way="local",reason="local"', 'way="ordered",reason="restart"'])
    expect(await counted(own, `reads_total{${labels}}`), labels).toBeGreaterThan(0);
  expect(await counted(gateway, 'reads_total{way="certified",reason="past"}')).toBeGreaterThan(0);

  cluster.suspend(2);
  await Promise.all([gateway, own].map((url) => expectCounted(url, "ordered", "member-late")));
  cluster.resume(2);
  await cluster.local.kill(2);
  await expectCounted(gateway, "ordered", "member-down", replicas.slice(0, 2));
  await expectCounted(gateway, "ordered", "refused");
});
