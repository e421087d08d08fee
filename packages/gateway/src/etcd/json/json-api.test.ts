import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { buffer, text } from "node:stream/consumers";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, expect, test, vi } from "vitest";
import { BearerToken } from "../../http/bearer-token.ts";
import { etcdError } from "../errors.ts";
import { type EtcdServerOptions, openEtcdServer } from "../etcd-server.ts";
import type { GrpcServer } from "../grpc/grpc-server.ts";
import { KvService } from "../kv-service.ts";
import { GRPC_LIMITS, JSON_LIMITS } from "../limits.ts";
import { LongList, LongResponse } from "../long-response.ts";

// tests/gateways/etcd.test.ts compares answers in JSON with etcd's.

const HANG = { timeout: 20_000, interval: 5 };
const KEY = { key: btoa("a") };
const WATCH = { create_request: KEY };
let store: StoreInMemory;
let bed: GatewayBed;
let server: GrpcServer;
const clients: { destroy(): unknown }[] = [];

async function open(options: Partial<EtcdServerOptions> = {}): Promise<void> {
  store = new StoreInMemory();
  bed = await GatewayBed.open(store);
  const unexpected = (error: unknown): void => void bed.unexpected.push(error);
  const listen = { host: "127.0.0.1", port: 0 };
  server = await openEtcdServer({ ...bed.context, listen, callsMax: 16, unexpected, ...options });
}

afterEach(async () => {
  vi.restoreAllMocks();
  for (const client of clients.splice(0)) client.destroy();
  await Promise.all([server.close(), bed.close()]);
  expect(bed.unexpected).toEqual([]);
});

/** Sends a POST, or without a body a GET. */
function send(path: string, body?: object | string, headers = {}): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const method = body === undefined ? "GET" : "POST";
    const sent = request(
      { host: "127.0.0.1", port: server.port, path, method, headers, agent: false },
      resolve,
    );
    clients.push(sent.on("error", reject).end(typeof body === "object" ? JSON.stringify(body) : body));
  });
}

async function ask(...given: Parameters<typeof send>) {
  const response = await send(...given);
  return { status: response.statusCode, ...JSON.parse(await text(response)) };
}

/** Returns the function that reads the next response of a stream. */
async function stream(...given: Parameters<typeof send>): Promise<() => Promise<unknown>> {
  const lines = createInterface(await send(...given))
    .on("error", () => undefined)
    [Symbol.asyncIterator]();
  return async () => JSON.parse((await lines.next()).value as string);
}

/** Returns the function that posts over one connection of HTTP/2. */
function dialHttp2(type = "application/json") {
  const session = connectHttp2(`http://127.0.0.1:${server.port}`);
  clients.push(session);
  return (path: string, body: string | Buffer) =>
    session
      .request({ ":method": "POST", ":path": path, "content-type": type })
      .on("error", () => undefined)
      .end(body);
}

const checkHealth = async (): Promise<unknown> =>
  (await buffer(dialHttp2("application/grpc")("/grpc.health.v1.Health/Check", Buffer.alloc(5)))).at(-1);

test("a large revision is one line of a watch, and one chunk in HTTP/1.1", async () => {
  await open();
  const value = btoa("v".repeat(150_000));
  const keys = { ...KEY, range_end: btoa("c") };
  for (const key of ["a", "b"]) await ask("/v3/kv/put", { key: btoa(key), value });
  await ask("/v3/kv/deleterange", keys);
  await ask("/v3/kv/put", { ...KEY, value: "last" });
  const body = JSON.stringify({ create_request: { ...keys, prev_kv: true, start_revision: 4 } });
  const socket = connect(server.port, "127.0.0.1");
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  const read = async (source: AsyncIterable<Buffer>): Promise<string> => {
    let all = "";
    for await (const part of source) {
      all += part;
      if (/"last".*\n/.test(all)) break;
    }
    return all;
  };
  const lines = (await read(dialHttp2()("/v3/watch", body))).trim().split("\n");
  expect(JSON.parse(lines[1] ?? "").result.events).toMatchObject(
    Array(2).fill({ type: "DELETE", prev_kv: { value } }),
  );
  const chunks = lines.map((line) => `${(line.length + 1).toString(16)}\r\n${line}\n`);
  expect((await read(socket)).includes(chunks.join("\r\n"))).toBe(true);
});

test("malformed JSON, wrong paths and browsers get an error with its cause, and change nothing", async () => {
  await open();
  for (const body of ["{", "[]", '"', { key: "?!" }, { ...KEY, lease: 1.5 }])
    expect(await ask("/v3/kv/put", body)).toMatchObject({
      status: 400,
      code: 3,
      error: expect.stringContaining("no valid PutRequest"),
    });
  expect((await ask("/v3/kv/txn", { compare: [{ ...KEY, target: "value" }] })).error).toContain(
    "unknown enum",
  );
  const deep = `${'{"success":[{"request_txn":'.repeat(9_000)}{}${"}]}".repeat(9_000)}`;
  expect((await ask("/v3/kv/txn", deep)).status).toBe(400);
  expect((await ask("/v3/watch", "{}".repeat(JSON_LIMITS.requestsMax + 1))).error.message).toContain(
    "at most",
  );
  const long = { "Content-Length": 2 * GRPC_LIMITS.messageBytesMax + 1 };
  expect((await ask("/v3/kv/put", "", long)).error).toBe("etcdserver: request is too large");
  const value = Buffer.alloc(GRPC_LIMITS.messageBytesMax).toString("base64");
  expect((await ask("/v3/kv/put", { ...KEY, value })).error).toBe("etcdserver: request is too large");
  expect((await ask("/v3/kv/put")).status).toBe(405);
  expect((await ask("/v2/keys")).status).toBe(404);
  expect((await ask("/v3/kv/put", KEY, { Origin: "http://localhost" })).status).toBe(403);
  const commands = {
    "cluster/member/add": "add",
    "maintenance/snapshot": "export",
    "auth/user/add": "clients",
  };
  for (const [path, command] of Object.entries(commands))
    expect(await ask(`/v3/${path}`, {})).toMatchObject({
      status: 501,
      error: expect.stringContaining(`destiny ${command}`),
    });
  expect(store.dump()).toEqual([]);
});

test("calls for data need the token, health does not, and a watch ends when its token is revoked", async () => {
  const token = new BearerToken("secret");
  const onRevoked = vi.spyOn(token, "onRevoked");
  await open({ token });
  expect(await ask("/v3/maintenance/status", {}, { "Grpc-Metadata-Token": "secret, secret" })).toHaveProperty(
    "header",
  );
  expect(await ask("/v3beta/kv/put", KEY)).toMatchObject({
    status: 400,
    error: "etcdserver: user name is empty",
  });
  expect(await ask("/v3/kv/put", KEY, { Authorization: "wrong" })).toMatchObject({ status: 401, code: 16 });
  expect(await ask("/version")).toEqual({
    status: 200,
    etcdserver: "3.7.5",
    etcdcluster: "3.7.0",
    storage: "3.7.0",
  });
  expect(await ask("/v3/auth/status", "")).toMatchObject({ enabled: true });
  expect(await ask("/health")).toMatchObject({ status: 200, health: "true" });
  expect(await checkHealth()).toBe(1);
  const headers = {
    Authorization: (await ask("/v3/auth/authenticate", { name: '"}', password: "secret" })).token,
  };
  const next = await stream("/v3/watch", JSON.stringify(WATCH).repeat(2), headers);
  expect([await next(), await next()]).toMatchObject([
    { result: { created: true } },
    { result: { watch_id: "1" } },
  ]);
  onRevoked.mock.calls[0]?.[1]();
  expect(await next()).toMatchObject({
    error: { code: 16, grpc_code: 16, http_code: 401, message: "etcdserver: invalid auth token" },
  });
});

test("a stream above the limit is refused over HTTP/2 until another has closed", async () => {
  await open({ callsMax: 1 });
  const post = dialHttp2();
  const first = post("/v3/watch", JSON.stringify(WATCH));
  await once(first, "data");
  const renew = (): Promise<string> => text(post("/v3/lease/keepalive", "{}"));
  expect(await renew()).toMatch(/429.* 1 streams/);
  first.destroy();
  await expect.poll(renew, HANG).toContain('"result"');
});

test("a watch over HTTP/2 answers each request while its body is open, and frees its place when its client goes", async () => {
  await open({ callsMax: 1 });
  const session = connectHttp2(`http://127.0.0.1:${server.port}`);
  clients.push(session);
  const begin = () =>
    session.request({ ":method": "POST", ":path": "/v3/watch" }).on("error", () => undefined);
  const watch = begin();
  const lines = createInterface(watch)[Symbol.asyncIterator]();
  watch.write(`${JSON.stringify(WATCH)}\n{"unknown":"\\`);
  expect((await lines.next()).value).toContain('"created":true');
  await text(session.request({ ":method": "POST", ":path": "/v3/kv/put" }).end(JSON.stringify(KEY)));
  expect((await lines.next()).value).toContain('"events"');
  watch.write('"}","cancel_request":{}}{');
  expect((await lines.next()).value).toContain('"canceled":true');
  watch.destroy();
  await expect.poll(() => text(begin().end("{")), HANG).toContain("no valid WatchRequest");
  const endless = "{".padEnd(2 * GRPC_LIMITS.messageBytesMax + 1);
  await expect.poll(async () => `${await once(begin().end(endless), "data")}`, HANG).toContain("too large");
});

test("pipelined requests are answered in turn, and too many of them close the connection", async () => {
  await open();
  const line = "GET /version HTTP/1.1\r\nHost: localhost\r\n";
  const answersTo = async (count: number): Promise<number> => {
    const socket = connect(server.port, "127.0.0.1");
    socket.write(`${`${line}\r\n`.repeat(count - 1)}${line}Connection: close\r\n\r\n`);
    return (await text(socket).catch(() => "")).split("etcdserver").length - 1;
  };
  expect(await answersTo(3)).toBe(3);
  expect(await answersTo(3 * JSON_LIMITS.pipelinedMax)).toBeLessThan(JSON_LIMITS.pipelinedMax);
});

test("a long range in a transaction gives the same JSON as a short one, and breaks off if a page fails", async () => {
  const kv = {
    key: Buffer.from("a"),
    value: Buffer.alloc(70_000),
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0,
  };
  const responseOf = (kvs: object): object => ({
    succeeded: true,
    responses: [{ put: {} }, { range: { kvs, count: 3 } }],
  });
  let reads = 0;
  const list = new LongList(0, async function* () {
    yield* [[], [kv, kv], [], [kv]];
    reads += 1;
    if (reads > 1) throw etcdError("timed out");
  });
  vi.spyOn(KvService.prototype, "txn")
    .mockResolvedValueOnce(responseOf([kv, kv, kv]))
    .mockResolvedValue(new LongResponse(responseOf(list)));
  await open();
  const short = await ask("/v3/kv/txn", {});
  expect(short.responses[1].response_range.kvs).toHaveLength(3);
  expect(await ask("/v3/kv/txn", {})).toEqual(short);
  await expect(ask("/v3/kv/txn", {})).rejects.toThrow("aborted");
});

test("a full quota or disk raises the alarm NOSPACE until there is room", async () => {
  await open();
  const alarms = async (): Promise<unknown> => (await ask("/v3/maintenance/alarm", {})).alarms;
  store.size = { ...store.size, quotaBytes: 1_050 };
  expect(await ask("/v3/maintenance/status", {})).toMatchObject({
    version: "3.7.5",
    storageVersion: "3.7.0",
    downgradeInfo: {},
    dbSize: "2000",
    dbSizeInUse: "1000",
    dbSizeQuota: "1050",
    errors: [expect.stringContaining("NOSPACE")],
  });
  expect(await alarms()).toEqual([{ memberID: expect.any(String), alarm: "NOSPACE" }]);
  expect(await ask("/health")).toEqual({ status: 503, health: "false", reason: "ALARM NOSPACE" });
  for (const path of ["/health?exclude=NOSPACE", "/readyz"]) expect((await send(path)).statusCode).toBe(200);
  for (const action of ["ACTIVATE", "DEACTIVATE"])
    expect((await ask("/v3/maintenance/alarm", { action, alarm: "NOSPACE" })).error).toContain(
      "destiny quota",
    );
  store.size = { ...store.size, quotaBytes: 2_000 };
  expect(await alarms()).toBeUndefined();
  store.size = { ...store.size, diskRoomBytes: 0 };
  expect(await alarms()).toHaveLength(1);
});

test("a gateway without answers of the cluster is alive but not healthy, and a watch of its health sees it recover", async () => {
  await open();
  bed.beforeExecution = () => Promise.reject(etcdError("timed out"));
  const answers = await Promise.all(
    ["/health", "/readyz", "/livez", "/health?serializable=true"].map((path) => send(path)),
  );
  expect(answers.map(({ statusCode }) => statusCode)).toEqual([503, 503, 200, 200]);
  expect(await checkHealth()).toBe(2);
  const watch = dialHttp2("application/grpc")("/grpc.health.v1.Health/Watch", Buffer.alloc(5));
  expect((await once(watch, "data"))[0].at(-1)).toBe(2);
  bed.beforeExecution = undefined;
  expect((await once(watch, "data"))[0].at(-1)).toBe(1);
});

async function probe(path: string): Promise<string> {
  const response = await send(path);
  return `${response.statusCode} ${await text(response)}`;
}

test("a healthy gateway passes each of etcd's checks, and lists them on request", async () => {
  await open();
  for (const check of ["data_corruption", "serializable_read", "linearizable_read", "non_learner"])
    expect(await probe(`/readyz/${check}?verbose`)).toBe(`200 [+]${check} ok\nok\n`);
  for (const path of ["/livez", "/livez/serializable_read", "/readyz", "/readyz?exclude=unknown"])
    expect(await probe(path)).toBe("200 ok\n");
  expect(await probe("/readyz?verbose&exclude=non_learner&exclude=data_corruption")).toBe(
    "200 [+]serializable_read ok\n[+]linearizable_read ok\nok\n",
  );
  expect((await send("/readyz")).headers["content-type"]).toBe("text/plain; charset=utf-8");
  for (const path of ["/livez/linearizable_read", "/readyz/unknown", "/readyz/"])
    expect(await probe(path)).toMatch(/^404 /);
});

test("without answers of the cluster, only the check linearizable_read fails", async () => {
  await open();
  bed.beforeExecution = () => Promise.reject(etcdError("timed out"));
  const failure = "[-]linearizable_read failed: RANGE ERROR:etcdserver: request timed out\n";
  expect(await probe("/readyz?exclude=data_corruption")).toBe(
    `503 [+]serializable_read ok\n${failure}[+]non_learner ok\n`,
  );
  for (const query of ["", "?exclude=linearizable_read"])
    expect(await probe(`/readyz/linearizable_read${query}`)).toBe(`503 ${failure}`);
  for (const path of [
    "/readyz?exclude=linearizable_read",
    "/readyz/serializable_read",
    "/livez/serializable_read",
  ])
    expect(await probe(path)).toBe("200 ok\n");
});

test("an election passes to the next candidate at a resignation, and an observer from before it sees each leader's value", async () => {
  await open();
  const name = btoa("office");
  const campaign = (value: string, lease = "0") =>
    ask("/v3/election/campaign", { name, lease, value: btoa(value) });
  const waits = vi.spyOn(bed.context.backend.events, "read");
  const observing = stream("/v3/election/observe", { name });
  await expect.poll(() => waits.mock.calls.length, HANG).toBe(1);
  const { leader } = await campaign("ann");
  const next = await observing;
  expect(await next()).toMatchObject({ result: { kv: { key: leader.key, value: btoa("ann") } } });
  const second = campaign("bob");
  await expect.poll(() => waits.mock.calls.length, HANG).toBe(3);
  await ask("/v3/election/resign", { leader: { ...leader, rev: 1 } });
  expect(await campaign("anna", leader.lease)).toMatchObject({ leader });
  expect(await next()).toMatchObject({ result: { kv: { value: btoa("anna") } } });
  const { header } = await ask("/v3/election/resign", { leader });
  expect(await second).toMatchObject({ header, leader: { key: btoa("office/b") } });
  expect(await next()).toMatchObject({ result: { kv: { value: btoa("bob") } } });
});
