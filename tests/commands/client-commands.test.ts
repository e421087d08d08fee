import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { takeEvents } from "@destiny/testkit/gateway/gateway-bed";
import { verifyReceipt } from "destiny";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { useCluster } from "../support/clusters/use-cluster.ts";
import { Command, destiny, type Ran } from "../support/command.ts";
import notes, { NOTES_FILE } from "../support/services/notes-service.ts";
import { until } from "../support/until.ts";

let cluster: TestCluster;

const run = (...args: readonly string[]): Promise<Ran> => destiny(...args, "--dir", cluster.local.directory);
const runProcess = (...args: readonly string[]): Promise<Ran> =>
  new Command([...args, "--dir", cluster.local.directory]).end();
const http = (path: string, init?: RequestInit): Promise<Response> =>
  fetch(`http://127.0.0.1:${cluster.local.genesis.replicas[1]?.http?.port}${path}`, init);
const naming = (text: string): unknown => expect.stringContaining(text);

describe("a service of one's own", () => {
  beforeAll(async () => {
    const service = { name: notes.name, version: notes.version };
    cluster = await TestCluster.start({ module: NOTES_FILE, service });
  });
  afterAll(() => cluster?.close());

  test("commands and queries are called without the source, and errors have their text and status", async () => {
    const file = join(cluster.local.directory, "note.json");
    writeFileSync(file, '\ufeff{"text":"a\\u001b[2J","stars":1}\r\n');
    expect(JSON.parse((await run("call", "add", `@${file}`)).stdout)).toMatchObject({ count: 1 });
    const receipt = join(cluster.local.directory, "receipt.json");
    const proven = () => verifyReceipt(JSON.parse(readFileSync(receipt, "utf8")), cluster.local.directory);
    const all = await runProcess("call", "all", "--json", "--receipt", receipt);
    expect(JSON.parse(all.stdout)).toEqual({ result: ["a\u001b[2J"], version: "3" });
    expect(await proven()).toMatchObject({ name: "all", outcome: { ok: true } });

    const refused = await run("call", "add", `@${file}`, "--json", "--receipt", receipt);
    expect(refused).toMatchObject({ code: 1, stderr: "destiny: a\\u001b[2J is there already\n" });
    expect(JSON.parse(refused.stdout).error.code).toBe("SERVICE_FAILED");
    expect(await proven()).toMatchObject({ name: "add", outcome: { ok: false } });
    expect(await run("call", "add", '{"text":"b"}')).toMatchObject({ code: 2, stderr: naming("stars") });
    expect(await run("call", "ad")).toMatchObject({ code: 2, stderr: naming("There are: add, all") });
  });

  test("the gateway calls under its own key, and its events and cursors are those of the command line", async () => {
    const { caller } = (await (await http("/call")).json()) as { caller: string };
    for (const text of ["b", "c"]) {
      const answer = await http("/call/add", { method: "POST", body: JSON.stringify({ text, stars: 2 }) });
      expect(await answer.json()).toMatchObject({ by: caller });
    }
    const [first, second] = await takeEvents(await http("/events"), 2);
    const printed = await runProcess("events", "--after", String(first?.["cursor"]), "--count", "1");
    expect([printed.code, JSON.parse(printed.stdout)]).toEqual([0, second]);
  });
});

describe("the key-value store", () => {
  const shared = useCluster();
  beforeAll(() => {
    cluster = shared();
  });

  test("transactions, conditions, ranges and watches", async () => {
    const success = ["a/1", "a/2", "b"].map((put) => ({ put, value: "old" }));
    const { revision } = JSON.parse((await run("txn", JSON.stringify({ success }))).stdout);
    expect(await run("put", "a/1", "lost", "--if-absent")).toMatchObject({ code: 1, stdout: "" });
    expect((await run("put", "a/2", "new", "--if-revision", String(revision))).stdout).toBe("replaced\n");
    expect((await run("get", "--prefix", "a/")).stdout).toBe("a/1\nold\na/2\nnew\n");
    expect((await run("get", "--from", "a/2", "--limit", "1", "--keys-only")).stdout).toBe("a/2\n");
    expect((await run("del", "a/", "--prefix")).stdout).toBe("keys removed: 2\n");
    const watched = await run("watch", "a/2", "--after", String(revision), "--count", "2");
    expect(watched).toMatchObject({ code: 0, stdout: "PUT\na/2\nnew\nDELETE\na/2\n" });
  });

  test("a key ends with its lease", async () => {
    const lease = (await run("lease", "grant", "600")).stdout.trim();
    await run("put", "worker", "ready", "--lease", lease);
    expect((await run("lease", "ttl", lease)).stdout).toMatch(/of 600 seconds left\nworker\n$/);
    await run("lease", "revoke", lease);
    expect((await http("/kv/worker")).status).toBe(404);
    expect(await run("lease", "keep-alive", lease)).toMatchObject({ code: 1, stderr: naming("revoked") });
  });

  test("a command runs when the lock that was taken over HTTP is free", async () => {
    const post = async (path: string) => Object(await (await http(path, { method: "POST" })).json());
    const path = `/locks/job?lease=${(await post("/leases?ttlMillis=600000")).id}`;
    const { token } = await post(path);
    const script = 'echo "$DESTINY_LOCK_TOKEN"; exit 7';
    const waiter = new Command(["lock", "job", "--dir", cluster.local.directory, "--", "sh", "-c", script]);
    const keys = async (): Promise<number> =>
      Object(await (await http("/kv?prefix=job/")).json()).entries.length;
    await until("the command waits", async () => (await keys()) === 2);
    expect(waiter.stdout).toBe("");
    await http(path, { method: "DELETE" });
    const { code, stdout } = await waiter.end();
    expect([code, Number(stdout) > token, await keys()]).toEqual([7, true, 0]);
  });
});
