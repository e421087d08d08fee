import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { verifyReceipt } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster, type TestPlan } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";
import { NOTES_FILE } from "../support/services/notes-service.ts";
import { until } from "../support/until.ts";

// `destiny gateway` through a change of epoch and through an outage.

const timeout = 300_000;
const NOTES = { module: NOTES_FILE, service: { name: "notes", version: "3" } };
const NOTE = JSON.stringify({ text: "one", stars: 1 });

async function started(plan: TestPlan) {
  const cluster = await TestCluster.start({ replicas: 3, ...plan });
  onTestFinished(() => cluster.close());
  const { directory } = cluster.local;
  const flags = ["--dir", directory, "--key", join(directory, "client.key")];
  const open = async (...more: string[]) => {
    const gateway = await startGateway(...flags, ...more);
    onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
    await untilReady(gateway);
    const ask = async (line: string, body?: string, headers = {}): Promise<[number, string]> => {
      const [method = "", path] = line.split(" ");
      const response = await fetch(gateway.url + path, { method, body: body ?? null, headers });
      return [response.status, await response.text()];
    };
    return { ...gateway, ask };
  };
  return { cluster, directory, flags, open };
}

test("the gateway follows the cluster through a raise, and updates its copy of client.json", {
  timeout,
}, async () => {
  const { directory, open } = await started({ parameters: { featureLevel: OLDEST_FEATURE_LEVEL } });
  const first = JSON.parse(readFileSync(join(directory, "client.json"), "utf8"));
  const copy = join(directory, "copy.json");
  writeFileSync(copy, JSON.stringify(first));
  const { ask } = await open("--connect", copy);
  expect((await ask("PUT /kv/a", "one"))[0]).toBe(201);
  expect(await destiny("upgrade", ...KEEP_OPEN, "--dir", directory)).toMatchObject({ code: 0 });
  expect(await ask("GET /kv/a")).toEqual([200, "one"]);
  await until("the copy is of epoch 1", () => JSON.parse(readFileSync(copy, "utf8")).epoch === 1);
  const [, receipt] = await ask("PUT /receipts/kv/a", "two");
  expect(await verifyReceipt(JSON.parse(receipt), first)).toMatchObject({
    name: "put",
    args: { key: "a", value: "two" },
  });
});

test("the gateway describes a new version of the service, and answers 403 once its key is removed", {
  timeout,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-gateway-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "versions.mjs");
  const key = join(folder, "org.key");
  const caller = createClientKey(key);
  writeFileSync(
    module,
    `import { defineService } from "${new URL("../../packages/destiny/dist/index.js", import.meta.url)}";
const previous = defineService({ name: "s", initial: () => ({}), commands: { one: () => 1 } });
export default defineService({ name: "s", version: 2, previous, initial: () => ({}), commands: { two: () => 2 } });`,
  );
  const { directory, open } = await started({
    module,
    service: { name: "s", version: "1" },
    admission: [caller],
  });
  const { ask } = await open("--key", key);
  expect(await ask("POST /call/one")).toEqual([200, "1\n"]);
  expect(await destiny("upgrade", "--dir", directory, "--service", "2")).toMatchObject({ code: 0 });
  await until("version 2 is described", async () =>
    (await ask("GET /openapi.json"))[1].includes("/call/two"),
  );
  const two = () => ask("POST /call/two", "", { "Destiny-Version": "2" });
  expect(await two()).toEqual([200, "2\n"]);

  expect(await destiny("clients", "remove", caller, "--dir", directory)).toMatchObject({ code: 0 });
  await until("the gateway is refused", async () => (await two())[0] === 403);
  await until("the gateway is not ready", async () =>
    (await ask("GET /readyz"))[1].includes("does not admit this key"),
  );
});

test("with plain replies the gateway serves the store, and refuses receipts", { timeout }, async () => {
  const plan = { protocol: "dqpbft", replicas: 4, parameters: { replies: "plain" } } as const;
  const { ask } = await (await started(plan)).open();
  expect(await ask("PUT /receipts/kv/a", "one")).toEqual([501, expect.stringContaining("unsupported")]);
  expect(await ask("PUT /kv/a", "two")).toEqual([201, ""]);
  expect(await ask("GET /kv/a")).toEqual([200, "two"]);
  expect((await ask("GET /kv?prefix=a"))[0]).toBe(200);
});

test("a repeat gets the outcome of a command that was sent during an outage", { timeout }, async () => {
  const { cluster, open } = await started(NOTES);
  const { ask } = await open("--deadline", "1");
  const add = () => ask("POST /call/add", NOTE, { "Idempotency-Key": "k" });
  for (const id of [0, 1, 2]) cluster.suspend(id);
  for (const answer of [await add(), await add()])
    expect(answer).toEqual([504, expect.stringContaining("No verified reply in time")]);
  expect((await ask("GET /readyz"))[0]).toBe(503);
  for (const id of [0, 1, 2]) cluster.resume(id);
  await until("the repeat has an outcome", async () => (await add())[0] !== 504);
  expect(await add()).toEqual([200, expect.stringContaining('"count":1')]);
});

test("idempotency keys hold across a raise and with --former-key, and expire", {
  timeout,
}, async () => {
  const { directory, open } = await started({ parameters: { featureLevel: OLDEST_FEATURE_LEVEL } });
  const oldKey = join(directory, "old.key");
  const newKey = join(directory, "new.key");
  for (const each of [oldKey, newKey]) createClientKey(each);
  const first = await open("--key", oldKey);
  const put = async ({ ask }: typeof first, key: string) =>
    (await ask(`PUT /kv/${key}`, "", { "Idempotency-Key": key }))[0];
  expect(await put(first, "before")).toBe(201);
  expect((await destiny("upgrade", ...KEEP_OPEN, "--dir", directory)).code).toBe(0);
  await first.ask("PUT /kv/other");
  expect([await put(first, "before"), await put(first, "after")]).toEqual([201, 201]);

  const second = await open("--key", newKey, "--former-key", oldKey);
  expect([await put(second, "before"), await put(second, "after")]).toEqual([201, 201]);
  const brief = await open("--idempotency-age", "1");
  expect([await put(brief, "brief"), await put(brief, "brief")]).toEqual([201, 201]);
  await until("the key has expired", async () => (await put(brief, "brief")) === 204);
});

test("a wrong flag or file ends the gateway with status 2 and the cause", { timeout }, async () => {
  const { directory, flags, open } = await started({});
  const file = join(directory, "genesis.json");
  const taken = new URL((await open()).url).host;
  const cases = [
    ["--listen", "7080", "HOST:PORT"],
    ["--listen", taken, "change --listen"],
    ["--token-file", file, "tokens, and may have 64"],
    ["--former-key", "missing.key", "missing.key"],
    ["--program", "missing.ts", "is missing"],
    ["--coordinator", "3", "no replica 3"],
  ] as const;
  for (const [flag, value, cause] of cases) {
    const ran = await destiny("gateway", ...flags, "--listen", "127.0.0.1:0", flag, value);
    expect(ran).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining(cause) });
  }
});
