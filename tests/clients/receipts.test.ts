import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { fetchEntry, verifyEntry } from "@destiny/client/verify-entry";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { type Connection, connect, defineService, type Receipt, verifyReceipt } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const MAIN = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));
const VALUE = "grüß \u001b[2J\u009b\u202e";
let cluster: TestCluster;
let directory: string;
let db: Connection;
let receipt: Receipt;
let begun: number;

beforeAll(async () => {
  cluster = await TestCluster.start({ protocol: "dqpbft", replicas: 4, checkpointPeriod: 4 });
  directory = cluster.local.directory;
  db = await connect(directory);
  begun = Date.now();
  receipt = JSON.parse(JSON.stringify(await db.put("greeting", VALUE).withReceipt()));
});
afterAll(async () => {
  await db?.close();
  await cluster?.close();
});

function saved(name: string, content: string | Uint8Array): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

test("a receipt of dqpbft proves the caller, the call, the time and the outcome", async () => {
  const proven = await verifyReceipt(receipt, directory);
  const outcome = { ok: true, value: false };
  expect(proven).toMatchObject({
    caller: db.id,
    name: "put",
    args: { key: "greeting", value: VALUE },
    outcome,
  });
  expect(proven.time).toBeGreaterThanOrEqual(begun - 1_000);
  expect(proven.time).toBeLessThanOrEqual(Date.now());
});

test("a receipt with any field changed, added or removed is rejected, and the error names the field", async () => {
  const other = await db.get("greeting").withReceipt();
  const changes: Record<Exclude<keyof Receipt, "version"> | "note", unknown> = {
    receipt: 2,
    cluster: "00".repeat(32),
    caller: "00".repeat(32),
    kind: "query",
    name: "get",
    args: { key: "greeting", value: "other" },
    outcome: { ok: true, value: true },
    time: receipt.time + 1,
    seq: receipt.seq + 1,
    operation: other.operation,
    reply: { ...receipt.reply, note: "paid" },
    note: "paid",
    organisation: "acme",
    user: "ann",
    roles: ["clerk"],
  };
  for (const [field, value] of Object.entries(changes)) {
    const expected = { code: "BAD_RECEIPT", message: expect.stringContaining(field) };
    await expect(verifyReceipt({ ...receipt, [field]: value }, directory)).rejects.toMatchObject(expected);
    await expect(verifyReceipt({ ...receipt, [field]: undefined }, directory)).rejects.toMatchObject(
      expected,
    );
  }
  const proof = receipt.reply["proof"] as object;
  const { root, aggregate } = other.reply["proof"] as Record<string, unknown>;
  const proofs = [{ root }, { aggregate }, { index: 1 }, { count: 9 }, { path: [root] }];
  const { timestamp, seq, results } = other.reply;
  const replies = [{ client: "00".repeat(32) }, { timestamp }, { seq }, { entry: 9 }, { results }];
  for (const change of [...replies, ...proofs.map((each) => ({ proof: { ...proof, ...each } }))]) {
    const changed = { ...receipt, reply: { ...receipt.reply, ...change } };
    await expect(verifyReceipt(changed, directory)).rejects.toThrow("certificate does not cover");
  }
});

test("neither a plain proof, nor another cluster, nor other data passes", async () => {
  const { proof } = await db.get("greeting").withProof();
  await expect(verifyReceipt({ ...receipt, reply: proof.reply }, directory)).rejects.toThrow(
    "does not answer",
  );
  for (const other of [null, "text", [], proof])
    await expect(verifyReceipt(other, directory)).rejects.toMatchObject({ code: "BAD_RECEIPT" });
  const foreign = await TestCluster.make({ protocol: "dqpbft", replicas: 4 });
  try {
    const description = JSON.parse(readFileSync(join(foreign.local.directory, "client.json"), "utf8"));
    await expect(verifyReceipt(receipt, description)).rejects.toThrow("names the cluster");
    const renamed = { ...receipt, cluster: description.cluster };
    await expect(verifyReceipt(renamed, description)).rejects.toThrow("certificate does not cover");
  } finally {
    await foreign.close();
  }
});

test("destiny verify says in words what a receipt proves, from a file as Windows saves it", async () => {
  const text = `\ufeff${JSON.stringify(receipt, undefined, 2).replaceAll("\n", "\r\n")}`;
  const ran = await destiny("verify", saved("r.json", Buffer.from(text)), "--dir", directory);
  expect(ran).toMatchObject({ code: 0, stderr: "" });
  expect(ran.stdout).toContain(`the key ${db.id}`);
  expect(ran.stdout).toContain(
    'the command "put" with {"key":"greeting","value":"grüß \\u001b[2J\\u009b\\u202e"}',
  );
  expect(ran.stdout).toContain(new Date(receipt.time).toISOString());
});

test("destiny verify takes a refusal from standard input, and a proof, and ends with 1 for a changed receipt", async () => {
  const unknown = defineService({ name: "other", initial: () => ({}), commands: { pay: () => 1 } });
  const input = JSON.stringify(await unknown(db).pay().withReceipt());
  const piped = spawnSync(process.execPath, [MAIN, "verify", "--json", "--dir", directory], { input });
  const refusal = { valid: true, name: "pay", outcome: { ok: false, code: "UNKNOWN_OPERATION" } };
  expect([piped.status, JSON.parse(String(piped.stdout))]).toMatchObject([0, refusal]);
  const proof = saved("p.json", JSON.stringify(await db.get("none").withProof()));
  const valid = { code: 0, stdout: expect.stringContaining("the result was null") };
  expect(await destiny("verify", proof, "--dir", directory)).toMatchObject(valid);
  const changed = saved("c.json", JSON.stringify({ ...receipt, time: 0 }));
  const invalid = { code: 1, stdout: "", stderr: expect.stringContaining('"time" is not what') };
  expect(await destiny("verify", changed, "--dir", directory)).toMatchObject(invalid);
});

test("one replica of dqpbft proves a key's value at a checkpoint", async () => {
  const { description, genesis } = cluster.local;
  const gateway = urlOf(genesis.replicas[1]?.http ?? { host: "127.0.0.1", port: 0 });
  await until("a checkpoint holds the key", async () => {
    await db.put("other", "");
    return (await fetchEntry(gateway, "greeting", description)).value !== undefined;
  });
  const proof = new Uint8Array(await (await fetch(`${gateway}/proof/greeting`)).arrayBuffer());
  expect(await verifyEntry("greeting", proof, description)).not.toBeNull();
  // A byte of the certificate, which follows the slot, the root and its own length.
  const forged = proof.map((byte, at) => (at === 60 ? byte ^ 1 : byte));
  expect(await verifyEntry("greeting", forged, description)).toBeNull();
});

test("receipts go on when the client's coordinator is killed", async () => {
  const own = await connect(directory, { coordinator: 3 });
  try {
    await own.put("a", "1");
    await cluster.local.kill(3);
    const after = await verifyReceipt(await own.delete("a").withReceipt(), directory);
    expect(after).toMatchObject({ name: "delete", args: { key: "a" }, outcome: { ok: true, value: true } });
  } finally {
    await own.close();
  }
});
