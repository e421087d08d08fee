import { createHash } from "node:crypto";
import { type BedOptions, GatewayBed, takeEvents } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, expect, test } from "vitest";
import { HttpError } from "../http/http-error.ts";

const tagOf = (value: string): string => `"${createHash("sha256").update(value).digest("hex")}"`;
const OLD = tagOf("old");
const OTHER = tagOf("other");
let store: StoreInMemory;
let bed: GatewayBed;

async function open(keys: readonly string[] = [], options: BedOptions = {}): Promise<void> {
  store = new StoreInMemory();
  bed = await GatewayBed.open(store, options);
  for (const key of keys) await bed.ask(`PUT /kv/${key}`, "old");
}

afterEach(async () => {
  await bed.close();
  expect(bed.unexpected).toEqual([]);
});

async function grant(): Promise<number> {
  return ((await bed.ask("POST /leases?ttlMillis=5000")).body as { id: number }).id;
}

test.each<[Record<string, string>, number, number]>([
  [{ "If-Match": OLD }, 204, 412],
  [{ "If-Match": OTHER }, 412, 412],
  [{ "If-Match": `${OTHER}, ${OLD}` }, 204, 412],
  [{ "If-Match": `W/${OLD}` }, 412, 412],
  [{ "If-Match": '"7"' }, 412, 412],
  [{ "If-Match": "*" }, 204, 412],
  [{ "If-None-Match": "*" }, 412, 201],
  [{ "If-None-Match": `${OTHER}, W/${OLD}` }, 412, 201],
  [{ "If-None-Match": OTHER }, 204, 201],
  [{ "If-Match": "*", "If-None-Match": OTHER }, 204, 412],
  [{ "If-Match": OLD.slice(1, -1) }, 400, 400],
  [{ "If-Match": OLD, "If-Unmodified-Since": "Thu, 01 Jan 2026 00:00:00 GMT" }, 400, 400],
])(
  "a put with %o gets %i for a key with a value, and %i for an absent key",
  async (headers, present, absent) => {
    await open(["a"]);
    expect((await bed.ask("PUT /kv/a", "new", headers)).status).toBe(present);
    expect((await bed.ask("PUT /kv/b", "new", headers)).status).toBe(absent);
    expect((await bed.ask("GET /kv/a")).body).toBe(present === 204 ? "new" : "old");
    expect((await bed.ask("GET /kv/b")).status).toBe(absent === 201 ? 200 : 404);
    expect(store.events, "entity tags need no revisions").toEqual([]);
  },
);

test("reads and deletes obey entity tags, and other routes refuse them", async () => {
  await open();
  expect((await bed.send("PUT /kv/a", "old")).headers.get("ETag")).toBe(OLD);
  expect((await bed.send("GET /kv/a")).headers.get("ETag")).toBe(OLD);
  expect((await bed.ask("GET /kv/a", undefined, { "If-None-Match": OLD })).status).toBe(304);
  expect((await bed.ask("GET /kv/a", undefined, { "If-None-Match": OTHER })).body).toBe("old");
  for (const line of ["GET /kv/a", "DELETE /kv/a"])
    expect(await bed.ask(line, undefined, { "If-Match": OTHER })).toMatchObject({ code: "condition-failed" });
  for (const line of ["DELETE /kv?prefix=a", "GET /kv/a?revisions"])
    expect(await bed.ask(line, undefined, { "If-Match": OTHER })).toMatchObject({
      code: "unsupported-condition",
    });
  expect((await bed.ask("DELETE /kv/a", undefined, { "If-Match": OLD })).status).toBe(204);
});

test("a range is read page by page, and deleted at once", async () => {
  await open(["a/1", "a/2", "b"]);
  await bed.ask("PUT /kv/a/3", Uint8Array.of(0xff));
  expect((await bed.ask("GET /kv?prefix=a/&limit=2")).body).toMatchObject({
    entries: [{ key: "a/1", value: "old", version: 1 }, { key: "a/2" }],
    more: true,
    next: "a/2",
  });
  expect((await bed.ask("GET /kv?prefix=a/&after=a/2")).body).toMatchObject({
    entries: [{ key: "a/3", valueBase64: "/w==" }],
    next: null,
  });
  expect((await bed.ask("DELETE /kv?from=a/2&to=b")).body).toEqual({ deleted: 2, more: false, revision: 3 });
  const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: 0 };
  expect((await bed.ask("GET /kv?keysOnly&reverse=true")).body).toEqual({
    entries: ["b", "a/1"].map((key) => ({ key, ...revisions })),
    more: false,
    next: null,
    revision: 3,
  });
  expect((await bed.ask("GET /kv/b?revisions")).body).toEqual({
    entry: { key: "b", value: "old", ...revisions },
    revision: 3,
  });
});

test("a transaction executes one branch", async () => {
  await open(["a"]);
  const body = JSON.stringify({
    compare: [{ key: "a", value: "old", version: { ">": 0, "<": 2 } }],
    success: [{ put: "a", valueBase64: "bmV3" }],
    failure: [{ get: "a" }, { get: "b" }],
  });
  expect((await bed.ask("POST /txn", body)).body).toMatchObject({
    succeeded: true,
    results: [{ existed: true }],
  });
  expect((await bed.ask("POST /txn", body)).body).toMatchObject({
    succeeded: false,
    results: [{ entry: { value: "new", version: 2 } }, { entry: null }],
  });
});

test.each([
  ["DELETE /kv", "", "bad-argument"],
  ["DELETE /kv?prefix=a&limit=0", "", "bad-argument"],
  ["DELETE /kv?from=a&prefx=b", "", "bad-path"],
  ["DELETE /kv?prefix=b&prefix=a", "", "bad-query"],
  ["DELETE /kv?from=%FF", "", "bad-query"],
  ["PUT /kv/a?lease=x", "", "bad-query"],
  ["PUT /kv/a?lease=9", "", "no-such-lease"],
  ["POST /leases?ttlMillis=1", "", "bad-operation"],
  ["POST /txn", "{", "bad-json"],
  ["POST /txn", '{"if":[],"success":[{"delete":"a"}]}', "bad-argument"],
  ["POST /txn", '{"compare":[{"key":"a"}],"success":[{"delete":"a"}]}', "bad-argument"],
  ["POST /txn", '{"compare":[{"key":"a","version":{}}],"success":[{"delete":"a"}]}', "bad-argument"],
  ["POST /txn", '{"success":[{"put":"a","value":"1","delete":"a"}]}', "bad-argument"],
  ["POST /call/put", "", "no-such-call"],
])("%s %s is refused as %s, and changes nothing", async (line, body, code) => {
  await open(["a"]);
  const before = store.dump();
  expect(await bed.ask(line, body)).toMatchObject({ code });
  expect(store.dump()).toEqual(before);
});

test("a watch gives the changes of a prefix, and resumes at Last-Event-ID", async () => {
  await open(["a/0"]);
  const watch = await bed.send("GET /watch?prefix=a/");
  for (const line of ["PUT /kv/a/1", "PUT /kv/b", "DELETE /kv/a/0"]) await bed.ask(line, "x\n\ndata: y");
  const removal = { type: "delete", key: "a/0", revision: 4, cursor: 4 };
  expect(await takeEvents(watch, 2)).toMatchObject([
    { type: "put", key: "a/1", value: "x\n\ndata: y", cursor: 2 },
    removal,
  ]);
  expect(
    await takeEvents(await bed.send("GET /watch?prefix=a/&after=0", undefined, { "Last-Event-ID": "2" }), 1),
  ).toEqual([removal]);
  expect(await bed.ask("GET /watch?after=99")).toMatchObject({ code: "bad-cursor" });
});

test("a watch from the beginning fails if a watched key is older than the store's changes", async () => {
  await open(["old"]);
  await bed.ask("POST /txn", '{"success":[{"put":"new","value":"1"}]}');
  for (const query of ["after=0", "key=old&after=0"])
    expect(await bed.ask(`GET /watch?${query}`)).toMatchObject({ status: 410, code: "cursor-too-old" });
  for (const query of ["after=oldest", "prefix=n&after=0"])
    expect(await takeEvents(await bed.send(`GET /watch?${query}`), 1)).toMatchObject([{ key: "new" }]);
});

test("a lease keeps its keys while it is renewed", async () => {
  await open();
  const id = await grant();
  await bed.ask(`PUT /kv/a?lease=${id}`, "1");
  store.advance(4_000);
  await bed.ask(`POST /leases/${id}`);
  store.advance(4_000);
  expect((await bed.ask(`GET /leases/${id}`)).body).toEqual({
    id,
    ttlMillis: 5_000,
    remainingMillis: 1_000,
    keys: ["a"],
  });
  expect((await bed.ask(`DELETE /leases/${id}`)).body).toMatchObject({ deleted: 1 });
  expect(await bed.ask(`POST /leases/${id}`)).toMatchObject({ status: 404, code: "no-such-lease" });
});

test("a contender whose key was plain data before still waits for the lock's holder", async () => {
  await open([], { deadlineMillis: 600 });
  const first = await grant();
  const second = await grant();
  await bed.ask(`PUT /kv/job/${second}`, "data");
  await bed.ask(`POST /locks/job?lease=${first}`);
  expect((await bed.ask(`POST /locks/job?lease=${second}`)).status).not.toBe(200);
});

test("a lock has one holder, and a waiter that repeats its request keeps its turn", async () => {
  await open([], { deadlineMillis: 600 });
  const first = await grant();
  const second = await grant();
  const third = await grant();
  const lock = (lease: number) => bed.ask(`POST /locks/job?lease=${lease}`);
  expect((await lock(first)).body).toEqual({ key: `job/${first}`, token: 2 });
  expect(await lock(third)).toMatchObject({ status: 423, code: "locked" });
  const waiting = [lock(second), lock(third)];
  await expect.poll(() => store.events.length).toBe(4);
  await bed.ask(`DELETE /locks/job?lease=${first}`);
  expect(await Promise.all(waiting)).toMatchObject([{ status: 423 }, { body: { token: 3 } }]);
});

test("what the access rules refuse is 403", async () => {
  await open();
  store.service.restrict([{ clients: [GatewayBed.KEY], read: [], write: ["own/"] }]);
  expect((await bed.ask("PUT /kv/own/a")).status).toBe(201);
  for (const line of ["GET /kv/a", "PUT /kv/a", "GET /kv", "DELETE /kv?prefix=o", "GET /watch"])
    expect(await bed.ask(line), line).toMatchObject({ status: 403, code: "access-denied" });
});

test("a foreign page reaches no route of the store", async () => {
  await open();
  for (const line of [
    "GET /kv",
    "GET /kv?prefix=a",
    "GET /watch?key=a",
    "GET /leases/1",
    "POST /txn",
    "POST /locks/a",
  ])
    expect(await bed.ask(line, undefined, { Origin: "https://other.example" }), line).toMatchObject({
      code: "origin",
    });
});

test("the gateway has every route that its OpenAPI document describes", async () => {
  await open();
  const paths: Record<string, object> = Object((await bed.ask("GET /openapi.json")).body).paths;
  expect(Object.keys(paths)).toHaveLength(10);
  for (const [path, item] of Object.entries(paths)) {
    for (const method of Object.keys(item).filter((name) => name !== "parameters")) {
      const query = path === "/watch" ? "?after=x" : "";
      const answer = await bed.ask(`${method.toUpperCase()} ${path.replace(/\{\w+\}/, "1")}${query}`);
      expect(["method", "no-such-path"], `${method} ${path}`).not.toContain(Object(answer).code);
    }
  }
});

test("a transaction with a name twice, and a page after a key of another range, are refused", async () => {
  await open(["a1"]);
  const twice = '{"compare":[{"key":"a1","exists":false}],"compare":[],"success":[{"delete":"a1"}]}';
  expect(await bed.ask("POST /txn", twice)).toMatchObject({ status: 400, code: "bad-json" });
  expect(await bed.ask("GET /kv?prefix=a&after=b1")).toMatchObject({ status: 400, code: "bad-argument" });
  expect(await bed.ask("POST /txn", '{"success":[{"range":{"prefix":"a","after":"b"}}]}')).toMatchObject({
    code: "bad-argument",
  });
});

test("an EventSource that resumes during an overload is told to try again, and other clients get the error", async () => {
  await open(["a"]);
  bed.beforeExecution = () => Promise.reject(new HttpError(503, "busy", "Busy."));
  const resumed = { "Last-Event-ID": "1" };
  expect(await bed.ask("GET /watch", undefined, resumed)).toMatchObject({ status: 503 });
  expect(await bed.ask("GET /watch", undefined, { ...resumed, Accept: "text/event-stream" })).toMatchObject({
    status: 200,
    body: ": busy\nretry: 1000\n",
  });
});
