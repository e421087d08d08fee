import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClosedError, DeadlineError, OverloadedError } from "@destiny/client/client-errors";
import { rulesOf } from "@destiny/core/kernel/rules";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DEFAULT_AGE_MILLIS, type IdempotencyOptions } from "../idempotency-keys.ts";
import { ownerOf } from "../identities.ts";
import { KeyJournal } from "./key-journal.ts";

let folder: string;
let file: string;
let store: StoreInMemory;
let beds: GatewayBed[];
let bed: GatewayBed;
let warnings: string[];
let now: number;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-keys-"));
  file = join(folder, "keys");
  store = new StoreInMemory();
  beds = [];
  warnings = [];
  now = 0;
});

afterEach(async () => {
  for (const each of beds) await each.close();
  rmSync(folder, { recursive: true });
  expect(beds.flatMap(({ unexpected }) => unexpected)).toEqual([]);
});

/** Starts a gateway. An earlier gateway gets no chance to write anything more, as after a crash. */
async function start(options: Partial<IdempotencyOptions> = {}, deadlineMillis = 30_000): Promise<void> {
  const warn = (message: string): void => void warnings.push(message);
  const rules = () => rulesOf({ featureLevel: 4 });
  const idempotency = {
    owner: ownerOf(new Uint8Array(32), file),
    rules,
    cluster: "c1",
    warn,
    now: () => now,
    ...options,
  };
  bed = await GatewayBed.open(store, { idempotency, deadlineMillis });
  beds.push(bed);
}

const ask = (line: string, key: string, body?: string, headers = {}) =>
  bed.ask(line, body, { "Idempotency-Key": key, ...headers });
/** Each execution of this request gives another id. */
const grant = (key: string) => ask("POST /leases?ttlMillis=5000", key);

/** Holds back all operations. Resolves with the function that lets them execute, once the first one waits. */
function hold(): Promise<() => void> {
  return new Promise((held) => {
    bed.beforeExecution = () => new Promise((release) => held(release));
  });
}

test("a repeat gets the first answer with its headers, also an error, and executes nothing", async () => {
  await start();
  const send = () => bed.send("PUT /kv/a", "one", { "Idempotency-Key": "k" });
  const first = await send();
  await bed.ask("PUT /kv/a", "two");
  const repeat = await send();
  expect([first.status, first.headers.get("Idempotent-Replayed")]).toEqual([201, null]);
  expect([repeat.status, repeat.headers.get("Idempotent-Replayed")]).toEqual([201, "true"]);
  expect(repeat.headers.get("ETag")).toBe(first.headers.get("ETag"));
  expect((await ask("PUT /kv/a", '"k"', "one")).status, "quotes are no part of a key").toBe(201);
  expect((await ask("GET /kv/a", "k")).body, "a GET ignores the header").toBe("two");

  expect(await ask("DELETE /kv/b", "d")).toMatchObject({ code: "no-such-key" });
  await bed.ask("PUT /kv/b", "kept");
  expect(await ask("DELETE /kv/b", "d")).toMatchObject({ status: 404, code: "no-such-key" });
  expect((await bed.ask("GET /kv/b")).body).toBe("kept");
});

test("a key with another method, path, query, condition or body is refused", async () => {
  await start();
  await ask("PUT /kv/a", "k", "one");
  const others = [
    ask("PUT /kv/a", "k", "two"),
    ask("PUT /kv/b", "k", "one"),
    ask("PUT /kv/a?lease=1", "k", "one"),
    ask("DELETE /kv/a", "k", "one"),
    ask("PUT /kv/a", "k", "one", { "If-Match": "*" }),
  ];
  for (const other of await Promise.all(others))
    expect(other).toMatchObject({ status: 422, code: "idempotency-key-reused" });
  expect([(await bed.ask("GET /kv/a")).body, (await bed.ask("GET /kv/b")).status]).toEqual(["one", 404]);
});

test.each(["", '""', "k".repeat(256), "schlüssel"])("the key %j is refused", async (key) => {
  await start();
  expect(await ask("PUT /kv/a", key, "one")).toMatchObject({ status: 400, code: "bad-idempotency-key" });
  expect((await bed.ask("GET /kv/a")).status).toBe(404);
});

test("a repeat waits for the first request, and gets its outcome after a timeout", async () => {
  await start({}, 100);
  const executed = vi.spyOn(store, "execute");
  const held = hold();
  const first = grant("k");
  const release = await held;
  for (const answer of await Promise.all([first, grant("k")]))
    expect(answer).toMatchObject({ status: 504, code: "unknown-outcome" });
  expect(await ask("PUT /kv/a", "k")).toMatchObject({ code: "idempotency-key-reused" });
  bed.beforeExecution = undefined;
  release();
  await vi.waitFor(async () => expect((await grant("k")).status).toBe(201), 60_000);
  expect(executed).toHaveBeenCalledOnce();
});

test("a request that had no effect leaves its key free", async () => {
  await start();
  expect(await ask("POST /txn", "k", "{")).toMatchObject({ code: "bad-json" });
  expect(await ask("PUT /kv/a", "k", "v".repeat(300_000))).toMatchObject({ code: "too-large" });
  for (const error of [new OverloadedError("full"), new DeadlineError("late", false)]) {
    bed.beforeExecution = () => Promise.reject(error);
    expect((await grant("k")).status).toBeGreaterThan(502);
  }
  await start();
  expect((await grant("k")).status).toBe(201);
});

test.each([new DeadlineError("late", true), new ClosedError("closed")])(
  "after a $name, a repeat is told that the outcome is lost",
  async (error) => {
    await start();
    bed.beforeExecution = () => Promise.reject(error);
    await grant("k");
    bed.beforeExecution = undefined;
    expect(await grant("k")).toMatchObject({ status: 409, code: "outcome-lost" });
  },
);

test("a crash keeps every answer that was given, and a request that was under way never executes twice", async () => {
  await start({}, 100);
  let answered: unknown;
  await vi.waitFor(async () => {
    answered = await grant("answered");
    expect(answered).toMatchObject({ status: 201 });
  }, 10_000);
  await Promise.all([hold(), grant("under way")]);
  appendFileSync(file, '\n["c1 torn",{"at":');
  await start();
  const executed = vi.spyOn(store, "execute");
  expect(await grant("answered")).toEqual(answered);
  expect(await grant("under way")).toMatchObject({ status: 409, code: "outcome-lost" });
  expect(executed).not.toHaveBeenCalled();
  expect(warnings).toEqual([expect.stringContaining("1 incomplete lines")]);
  expect(statSync(file).mode & 0o777).toBe(0o600);

  await start({ cluster: "restored" });
  expect(await grant("answered")).not.toEqual(answered);
});

test.each([
  [{ keysMax: 1 }, "1 idempotency keys"],
  [{ bytesMax: 100 }, "100 bytes of answers"],
])("at the limit %o a new key is refused, until old keys are forgotten", async (limit, text) => {
  await start(limit);
  const first = await grant("a");
  now = 600_500;
  const refused = await bed.send("PUT /kv/b", "", { "Idempotency-Key": "b" });
  expect([refused.headers.get("Retry-After"), warnings]).toEqual(["3000", [expect.stringContaining(text)]]);
  now = DEFAULT_AGE_MILLIS;
  expect(await grant("b")).toMatchObject({
    status: 503,
    code: "busy",
    message: expect.stringContaining(text),
  });
  expect(await grant("a")).toEqual(first);
  now += 1;
  const again = await grant("a");
  expect([again.status, again.body]).toEqual([201, expect.not.objectContaining(first.body as object)]);
});

test.each([{ runningMax: 1 }, { runningBytesMax: 3 }])(
  "requests under way have the limit %o",
  async (limit) => {
    await start(limit);
    const held = hold();
    const first = ask("PUT /kv/a", "a", "one");
    const release = await held;
    expect(await grant("b")).toMatchObject({ code: "busy", message: expect.stringContaining("under way") });
    bed.beforeExecution = undefined;
    release();
    expect([(await first).status, (await grant("b")).status]).toEqual([201, 201]);
  },
);

test("without a usable file, a request with a key executes nothing, and a foreign file stays as it is", async () => {
  writeFileSync(file, "a key");
  await start();
  expect(await ask("PUT /kv/a", "k", "one")).toMatchObject({ status: 503, code: "no-storage" });
  expect([readFileSync(file, "utf8"), warnings[0]]).toEqual([
    "a key",
    expect.stringContaining("is no file of"),
  ]);

  file = join(folder, "missing/keys");
  await start();
  expect(await ask("PUT /kv/a", "k", "one")).toMatchObject({ message: expect.stringContaining("ENOENT") });
  mkdirSync(join(folder, "missing"));
  expect((await ask("PUT /kv/a", "k", "one")).status, "the key is new").toBe(201);
});

test("the file does not grow beyond twice its live records and a mebibyte", async () => {
  const journal = await KeyJournal.open(file, () => undefined);
  const record = { at: 0, request: "r".repeat(200_000) };
  await journal.set("kept", { at: 0, request: "r" });
  for (let count = 0; count < 20; count += 1) await journal.set("changed", record);
  expect(statSync(file).size).toBeLessThan(1_500_000);
  const read = await KeyJournal.open(file, () => undefined);
  expect([read.get("kept")?.request, read.get("changed")]).toEqual(["r", record]);
});
